/* Heads of functions that the linker or the queue of events calls. */
#ifndef SIM_SERVICES_REPLACE_H
#define SIM_SERVICES_REPLACE_H

/* Gets the calls of a function in SERVICES_SIM_WRAPPED (Makefile). */
#define REPLACE(type, name, ...)                                                                             \
    type replaced_##name(__VA_ARGS__) __asm__("__wrap_" #name);                                              \
    type replaced_##name(__VA_ARGS__)

#define MAYBE_UNUSED __attribute__((unused))

/* A sim_run with the parameters `number` and `argument`. */
#define EVENT(name)                                                                                          \
    static void name(MAYBE_UNUSED struct world *same, MAYBE_UNUSED unsigned node,                            \
                     MAYBE_UNUSED uint64_t number, MAYBE_UNUSED void *argument)

#endif
