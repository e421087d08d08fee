#pragma once
#include <stdbool.h>
#include <stddef.h>

/* Lets V8 use so many bytes of the calling thread's stack. Returns false, and changes nothing, if the stack is smaller. */
bool stack_size_set(size_t bytes);
