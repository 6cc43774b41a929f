/* Registers the mock after the real systems. This folder comes first on the path of the files that use the list. */
#include_next "client/system_list.h"
SYSTEM(mock)
