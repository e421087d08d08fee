#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Lets go of the pages of a file that are mapped here; they stay in the system's cache. Returns the bytes covered. */
size_t file_pages_release(const char *path, size_t length);

/* Asks the system to read a range of a file into its cache, and does not wait for that. */
void file_pages_prefetch(int fd, int64_t offset, int64_t length);

/* Returns the whole pages among these bytes to the system, after which they read as zeros. False if it cannot. */
bool memory_discard(uint8_t *bytes, size_t length);
