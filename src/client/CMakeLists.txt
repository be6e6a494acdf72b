ringfort_library(client
  SOURCES answers.cc batching_trials.cc call_meter.cc call_pool.cc call_trace.cc engine.cc frontend.cc intake.cc many_writes.cc messages.cc meta_messages.cc nodes.cc operator_calls.cc replica_reads.cc routing.cc
          searches.cc sequence_window.cc sessions.cc status_messages.cc throttle.cc timer_wheel.cc attempts.cc
          window.cc write_batcher.cc write_latency.cc
  LINKS ringfort_base ringfort_env ringfort_proto ringfort_ring ringfort_wire)
