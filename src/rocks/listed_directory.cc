#include "rocks/listed_directory.h"

#include <filesystem>

namespace ringfort::rocks {

void ListedDirectory::BeginToRemember() {
  const std::lock_guard lock(mutex_);
  remembers_ = true;
}

rocksdb::IOStatus ListedDirectory::GetChildren(const std::string& dir,
                                               const rocksdb::IOOptions& options,
                                               std::vector<std::string>* names,
                                               rocksdb::IODebugContext* context) {
  if (const std::lock_guard lock(mutex_); remembers_ && dir == dir_) {
    names->assign(names_.begin(), names_.end());
    return rocksdb::IOStatus::OK();
  }
  return target()->GetChildren(dir, options, names, context);
}

rocksdb::IOStatus ListedDirectory::CreateDirIfMissing(const std::string& dir,
                                                      const rocksdb::IOOptions& options,
                                                      rocksdb::IODebugContext* context) {
  if (const std::lock_guard lock(mutex_); remembers_ && dir == dir_) return rocksdb::IOStatus::OK();
  return target()->CreateDirIfMissing(dir, options, context);
}

rocksdb::IOStatus ListedDirectory::NewWritableFile(const std::string& path,
                                                   const rocksdb::FileOptions& options,
                                                   std::unique_ptr<rocksdb::FSWritableFile>* file,
                                                   rocksdb::IODebugContext* context) {
  return Note(target()->NewWritableFile(path, options, file, context), {}, path);
}

rocksdb::IOStatus ListedDirectory::LinkFile(const std::string& from, const std::string& to,
                                            const rocksdb::IOOptions& options,
                                            rocksdb::IODebugContext* context) {
  return Note(target()->LinkFile(from, to, options, context), {}, to);
}

rocksdb::IOStatus ListedDirectory::RenameFile(const std::string& from, const std::string& to,
                                              const rocksdb::IOOptions& options,
                                              rocksdb::IODebugContext* context) {
  return Note(target()->RenameFile(from, to, options, context), from, to);
}

rocksdb::IOStatus ListedDirectory::DeleteFile(const std::string& path,
                                              const rocksdb::IOOptions& options,
                                              rocksdb::IODebugContext* context) {
  return Note(target()->DeleteFile(path, options, context), path, {});
}

rocksdb::IOStatus ListedDirectory::Note(rocksdb::IOStatus change, const std::filesystem::path& gone,
                                        const std::filesystem::path& made) {
  if (!change.ok()) return change;
  const std::lock_guard lock(mutex_);
  if (gone.parent_path() == dir_) names_.erase(gone.filename());
  if (made.parent_path() == dir_) names_.insert(made.filename());
  return change;
}

}  // namespace ringfort::rocks
