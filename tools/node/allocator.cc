// How the node's allocator, jemalloc (decision 0010), is set. It reads this before main begins.

extern "C" {

// By default it gives memory of 8 MiB and more back to the system at once. Then each copy of a
// large value touches new pages, and that took two thirds of the time of a put of 8 MiB.
[[gnu::visibility("default")]] extern const char* const malloc_conf;
// Its own thread gives back what was not used for 10 s: an idle node would keep it for ever.
// Its profile can be switched on while the node runs: /debug/heap.
const char* const malloc_conf =
    "oversize_threshold:0,background_thread:true,max_background_threads:1,prof:true,prof_active:"
    "false";

}  // extern "C"
