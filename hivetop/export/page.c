/* The page: the drawing, a player of 40 lines, and the events. Everything that comes from the cluster is text
 * between tags; the script has numbers alone. */
#include <inttypes.h>

#include "hive/clock.h"

#include "export/export.h"
#include "model/format.h"

/* Nothing is loaded from elsewhere, and the browser is told to refuse it, too. */
static const char head[] =
    "<!DOCTYPE html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n"
    "<meta name=\"viewport\" content=\"width=device-width\">\n"
    "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'; "
    "script-src 'unsafe-inline'\">\n";

static const char styles[] =
    "<style>\n"
    "body { margin: 0; padding: 1em; background: #0d0e11; color: #d5d8df; font: 15px/1.4 system-ui, "
    "sans-serif }\n"
    "main { display: flex; flex-wrap: wrap; gap: 1em }\n"
    "#screen { flex: 3 1 40em; min-width: 0 }\n"
    "#screen svg { width: 100%; max-height: 88vh }\n"
    "aside { flex: 1 1 18em }\n"
    "nav { display: flex; gap: .5em; align-items: center }\n"
    "nav input { flex: 1 }\n"
    "button { font: inherit; color: inherit; background: #262a33; border: 0; border-radius: 4px; padding: "
    ".3em .7em }\n"
    "ol { list-style: none; margin: 0; padding: 0; max-height: 85vh; overflow: auto }\n"
    "li button { display: flex; gap: .7em; width: 100%; margin-bottom: 2px; text-align: left; background: "
    "none }\n"
    "li button:hover, li .now { background: #262a33 }\n"
    "li time { color: #9e9e9e }\n"
    ".later { opacity: .45 }\n"
    ".bad { color: #ff875f } .warning { color: #ffd75f } .elected { color: #87d7ff }\n"
    ".note { color: #ffd75f; font-weight: bold }\n"
    "</style>\n";

static const char controls[] =
    "<nav><button id=\"back\" title=\"one frame back: left arrow\">&#9664;</button>\n"
    "<button id=\"play\" title=\"pause or continue: space bar\">pause</button>\n"
    "<button id=\"on\" title=\"one frame on: right arrow\">&#9654;</button>\n"
    "<input id=\"place\" type=\"range\" min=\"0\" value=\"0\" aria-label=\"frame\"></nav>\n";

static const char player[] =
    "const groups = [...document.querySelectorAll('#screen g')]\n"
    "const moments = [...document.querySelectorAll('li button')]\n"
    "const place = document.getElementById('place'), play = document.getElementById('play')\n"
    "const last = times.length - 2  // the last time is the end\n"
    "let frame = 0, timer = 0\n"
    "place.max = last\n"
    "function show(number) {\n"
    "  frame = Math.max(0, Math.min(last, number))\n"
    "  place.value = frame\n"
    "  for (const g of groups)\n"
    "    g.style.display = g.dataset.from <= frame && frame < g.dataset.to ? '' : 'none'\n"
    "  let now = null\n"
    "  for (const m of moments) {\n"
    "    m.classList.remove('now')\n"
    "    m.classList.toggle('later', m.dataset.frame > frame)\n"
    "    if (m.dataset.frame <= frame) now = m\n"
    "  }\n"
    "  if (now) { now.classList.add('now'); now.scrollIntoView({block: 'nearest'}) }\n"
    "}\n"
    "function pause() { clearTimeout(timer); timer = 0; play.textContent = 'play' }\n"
    "function next() {\n"
    "  timer = setTimeout(() => { if (frame == last) return pause(); show(frame + 1); next() },\n"
    "                     times[frame + 1] - times[frame])\n"
    "}\n"
    "function start() { if (frame == last) show(0); play.textContent = 'pause'; next() }\n"
    "function toggle() { timer ? pause() : start() }\n"
    "function step(by) { pause(); show(frame + by) }\n"
    "play.onclick = toggle\n"
    "document.getElementById('back').onclick = () => step(-1)\n"
    "document.getElementById('on').onclick = () => step(1)\n"
    "place.oninput = () => { pause(); show(+place.value) }\n"
    "for (const m of moments) m.onclick = () => { pause(); show(+m.dataset.frame) }\n"
    "document.onkeydown = event => {\n"
    "  const keys = {' ': toggle, ArrowLeft: () => step(-1), ArrowRight: () => step(1)}\n"
    "  if (!keys[event.key] || event.ctrlKey || event.altKey || event.metaKey) return\n"
    "  event.preventDefault()\n"
    "  keys[event.key]()\n"
    "}\n"
    "show(0)\n"
    "start()\n";

static void write_moment(struct hive_buffer *out, const struct moment *moment, int64_t start_ms)
{
    char time[FORMAT_BYTES];
    hive_clock_format_local(start_ms + moment->at_ms, time);
    time[8] = '\0'; /* without milliseconds */
    hive_buffer_format(out, "<li><button data-frame=\"%zu\" class=\"%s\"><time>%s</time> <span>",
                       moment->frame,
                       moment->kind == EVENT_ELECTED ? "elected"
                       : moment->kind == EVENT_NOTE  ? "note"
                                                     : event_level_names[moment->level],
                       time);
    picture_append_text(out, moment->text);
    hive_buffer_append_text(out, "</span></button>\n");
}

void page_finish(struct animation *animation)
{
    struct hive_buffer *out = &animation->out;
    hive_buffer_append_text(out, head);
    hive_buffer_append_text(out, "<title>");
    picture_append_text(out, animation->title);
    hive_buffer_append_text(out, "</title>\n");
    hive_buffer_append_text(out, styles);
    hive_buffer_append_text(out, "<main>\n<section id=\"screen\">\n");
    picture_draw(animation, false);
    hive_buffer_append_text(out, controls);
    hive_buffer_append_text(out, "</section>\n<aside><ol>\n");
    for (size_t i = 0; i < animation->moment_count; i++)
        write_moment(out, &animation->moments[i], animation->start_ms);
    hive_buffer_append_text(out, "</ol></aside>\n</main>\n<script>\nconst times = [");
    for (size_t i = 0; i <= animation->count; i++)
        hive_buffer_format(out, "%s%" PRId64, i ? "," : "", animation->times_ms[i]);
    hive_buffer_append_text(out, "]\n");
    hive_buffer_append_text(out, player);
    hive_buffer_append_text(out, "</script>\n");
}
