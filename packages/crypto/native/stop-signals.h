#pragma once
#include <stdbool.h>

/* Whether SIGTERM or SIGINT has come since the first call. The process's own handlers still run. Always false on Windows. */
bool stop_signals_seen(void);
