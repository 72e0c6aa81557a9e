//! Access to the files in a group's data folder, behind a trait so that the simulator can replace the disk.

use std::fmt::Debug;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The file operations that a group needs. They behave like their namesakes in [`std::fs`], and return the system's errors.
///
/// Nothing is durable by itself. The contents of a file survive a power failure after [`OpenFile::sync`], and its name after
/// [`FileSystem::sync_folder`].
pub trait FileSystem: Debug + Send + Sync {
    /// Returns whether a file or a folder has this path.
    fn exists(&self, path: &Path) -> bool;

    /// Reads a whole file.
    fn read(&self, file: &Path) -> io::Result<Vec<u8>>;

    /// Returns the paths of a folder's entries, in any order.
    fn list(&self, folder: &Path) -> io::Result<Vec<PathBuf>>;

    /// Creates an empty file, or truncates an existing one, and opens it.
    fn create(&self, file: &Path) -> io::Result<Box<dyn OpenFile>>;

    /// Creates a folder and its missing parents.
    fn create_dir_all(&self, folder: &Path) -> io::Result<()>;

    /// Renames a file or a folder atomically.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Deletes a file.
    fn remove_file(&self, file: &Path) -> io::Result<()>;

    /// Deletes a folder with its contents.
    fn remove_dir_all(&self, folder: &Path) -> io::Result<()>;

    /// Makes the names in a folder durable.
    fn sync_folder(&self, folder: &Path) -> io::Result<()>;

    /// Replaces a file atomically and durably, and returns it open for appending. Creates its folder if that is missing.
    fn replace(&self, file: &Path, contents: &[u8]) -> io::Result<Box<dyn OpenFile>> {
        let parent = file.parent().filter(|folder| !folder.as_os_str().is_empty());
        let folder = parent.unwrap_or_else(|| Path::new("."));
        self.create_dir_all(folder)?;
        let temporary = temporary_path(file);
        let mut written = self.create(&temporary)?;
        if let Err(error) = written.append(contents).and_then(|()| written.sync()) {
            // A partial copy would keep the disk full for every group.
            let _ = self.remove_file(&temporary);
            return Err(error);
        }
        self.rename(&temporary, file)?;
        self.sync_folder(folder)?;
        Ok(written)
    }
}

/// Returns the path to which a replacement for `file` is written before it is renamed.
///
/// `.new` is appended to the existing extension, because files with the same stem, such as `backup.json` and
/// `backup.asked`, can be written at the same time.
pub(crate) fn temporary_path(file: &Path) -> PathBuf {
    file.with_added_extension("new")
}

/// A file that is open for reading and appending.
pub trait OpenFile: Debug + Send {
    /// Writes all of `bytes` to the end of the file. After an error, any prefix of them may have been written.
    fn append(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Fills `buffer` with the bytes from `offset` on. Fails if the file is too short.
    fn read_range(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()>;

    /// Makes the file's contents durable.
    fn sync(&mut self) -> io::Result<()>;
}

/// The file system of the operating system.
#[derive(Clone, Copy, Debug)]
pub struct OsFileSystem;

impl FileSystem for OsFileSystem {
    fn exists(&self, path: &Path) -> bool {
        path.exists()
    }

    fn read(&self, file: &Path) -> io::Result<Vec<u8>> {
        fs::read(file)
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<PathBuf>> {
        fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect()
    }

    fn create(&self, file: &Path) -> io::Result<Box<dyn OpenFile>> {
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(true);
        Ok(Box::new(options.open(file)?))
    }

    fn create_dir_all(&self, folder: &Path) -> io::Result<()> {
        fs::create_dir_all(folder)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove_file(&self, file: &Path) -> io::Result<()> {
        fs::remove_file(file)
    }

    fn remove_dir_all(&self, folder: &Path) -> io::Result<()> {
        fs::remove_dir_all(folder)
    }

    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        File::open(folder)?.sync_all()
    }
}

impl OpenFile for File {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.write_all(bytes)
    }

    fn read_range(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.read_exact_at(buffer, offset)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.sync_data()
    }
}
