/* Lets a thread see a request to stop while the event loop, which runs Node's signal handlers, is blocked. */
#include "stop-signals.h"

#ifdef _WIN32
bool stop_signals_seen(void) { return false; }
#else
#include <signal.h>
#include <stddef.h>

static volatile sig_atomic_t is_seen = 0;
static void (*volatile handlers[2])(int);

static void on_signal(int number) {
  is_seen = 1;
  handlers[number == SIGINT](number);
}

/* Puts on_signal before libuv's handler. libuv installs its handler anew whenever a signal gets its first listener. */
static void observe(int number) {
  struct sigaction action;
  if (sigaction(number, NULL, &action) != 0 || (action.sa_flags & SA_SIGINFO) != 0) return;
  if (action.sa_handler == on_signal || action.sa_handler == SIG_DFL || action.sa_handler == SIG_IGN) return;
  handlers[number == SIGINT] = action.sa_handler;
  action.sa_handler = on_signal;
  sigaction(number, &action, NULL);
}

bool stop_signals_seen(void) {
  observe(SIGTERM);
  observe(SIGINT);
  return is_seen;
}
#endif
