# What is wrong with a cluster, in words: the dashboard says it, too.
add_library(ringfort_diagnosis STATIC
  diagnosis/findings.cc diagnosis/move_findings.cc diagnosis/replica_findings.cc output/cluster_text.cc output/repair_text.cc)
target_link_libraries(ringfort_diagnosis PUBLIC ringfort_cli ringfort_survey nlohmann_json::nlohmann_json)
ringfort_compile_options(ringfort_diagnosis)

# Tables and progress bars: ringfort-bench shows them, too.
add_library(ringfort_screen STATIC output/progress.cc output/screen.cc output/text_table.cc)
target_link_libraries(ringfort_screen PUBLIC ringfort_cli)
ringfort_compile_options(ringfort_screen)

# ringfortctl. Its commands are a library, so that tests can run them against a client of their own; the
# program brings the real one.
add_library(ringfort_ctl STATIC
  concepts.cc operator_commands.cc program.cc
  output/bytes_text.cc output/json_bytes.cc output/plan_output.cc
  data/batch.cc data/data_commands.cc data/entry_format.cc data/export.cc data/import.cc data/key_words.cc
    data/line_reader.cc data/output_file.cc data/rejected_lines.cc
  cluster/events.cc cluster/latency.cc cluster/move_tally.cc cluster/move_wait.cc cluster/node_add.cc
    cluster/node_change.cc cluster/node_words.cc cluster/nodes.cc cluster/ordered_change.cc
    cluster/rebalance.cc cluster/ring.cc cluster/status.cc cluster/top.cc cluster/upgrade.cc
  shards/recover.cc shards/shard.cc shards/shard_facts.cc shards/shards.cc shards/transfer.cc
    shards/verify.cc
  diagnosis/debug_log.cc diagnosis/doctor.cc diagnosis/trace.cc
  trust/access.cc trust/certs.cc)
target_link_libraries(ringfort_ctl PUBLIC ringfort_diagnosis ringfort_screen ringfort_cli ringfort_survey ringfort_tls ringfort_wal
  nlohmann_json::nlohmann_json)
target_compile_definitions(ringfort_ctl PRIVATE RINGFORT_VERSION="${PROJECT_VERSION}")
ringfort_compile_options(ringfort_ctl)

ringfort_program(ringfortctl SOURCES main.cc LINKS ringfort_ctl ringfort_sdk)
