/* V8 reads its option --stack-size only when it starts. Its public method Isolate::SetStackLimit is not part of Node-API,
   so the method is looked up by name, and the addon still loads in every version of Node. */
#define _GNU_SOURCE
#include "stack-size.h"

#if defined(__linux__) || defined(__APPLE__)
#include <dlfcn.h>
#include <pthread.h>
#include <stdint.h>

/* For native code that runs beyond V8's limit. */
enum { RESERVE_BYTES = 256 * 1024 };

/* Returns the size of the stack, or 0 if it is not known. */
static size_t find_stack(uintptr_t *top) {
#ifdef __APPLE__
  *top = (uintptr_t)pthread_get_stackaddr_np(pthread_self());
  return pthread_get_stacksize_np(pthread_self());
#else
  pthread_attr_t attributes;
  void *bottom = NULL;
  size_t size = 0;
  if (pthread_getattr_np(pthread_self(), &attributes) != 0) return 0;
  if (pthread_attr_getstack(&attributes, &bottom, &size) != 0) size = 0;
  pthread_attr_destroy(&attributes);
  *top = (uintptr_t)bottom + size;
  return size;
#endif
}

bool stack_size_set(size_t bytes) {
  void *(*current)(void) = (void *(*)(void))dlsym(RTLD_DEFAULT, "_ZN2v87Isolate10GetCurrentEv");
  void (*set_limit)(void *, uintptr_t) = (void (*)(void *, uintptr_t))dlsym(RTLD_DEFAULT, "_ZN2v87Isolate13SetStackLimitEm");
  uintptr_t top = 0;
  if (current == NULL || set_limit == NULL || find_stack(&top) < bytes + RESERVE_BYTES) return false;
  set_limit(current(), top - bytes);
  return true;
}
#else
bool stack_size_set(size_t bytes) { return false; }
#endif
