ringfort_library(raft
  SOURCES deadlines.cc election.cc following.cc log.cc members.cc membership.cc raft.cc reads.cc recovery.cc replication.cc snapshots.cc transfer.cc
  LINKS ringfort_base)
