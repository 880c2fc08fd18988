//! Detects file systems that several machines may share. A database in WAL mode needs shared memory
//! and reliable locks, and neither works between machines.
use std::{io, path::Path};

/// Shared file systems, by the magic number that Linux's `statfs` returns.
const SHARED_FILESYSTEMS: [(u32, &str); 20] = [
    (0x6969, "NFS"),
    (0xFF53_4D42, "CIFS"),
    (0xFE53_4D42, "SMB"),
    (0x517B, "SMB"),
    (0x5346_414F, "AFS"),
    (0x6B41_4653, "AFS"),
    (0x7375_7245, "Coda"),
    (0x564C, "NCP"),
    (0x0102_1997, "9P"),
    (0x00C3_6400, "Ceph"),
    (0x0BD0_0BD0, "Lustre"),
    (0x4750_4653, "GPFS"),
    (0x7461_636F, "OCFS2"),
    (0x0116_1970, "GFS2"),
    (0x1983_0326, "BeeGFS"),
    (0xAAD7_AAEA, "PanFS"),
    (0x2003_0528, "OrangeFS"),
    (0x786F_4256, "a VirtualBox shared folder"),
    (0xBACB_ACBC, "a VMware shared folder"),
    (0x7C7C_6013, "a Parallels shared folder"),
];

/// Returns the name of a file system that several machines may share, or `None` for a local one.
pub(crate) fn shared_name(number: u32) -> Option<&'static str> {
    SHARED_FILESYSTEMS.iter().find(|(known, _)| *known == number).map(|(_, name)| *name)
}

/// Returns the magic number of the file system that a path is on, or would be on once created.
pub(crate) fn magic_number(path: &Path) -> io::Result<u32> {
    let existing = path.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
    // Negative where a kernel's word is narrow: the number is its lower half either way.
    Ok(rustix::fs::statfs(existing)?.f_type as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distinguishes_shared_from_local_filesystems() {
        // As linux/magic.h has them: ext4, XFS, Btrfs, tmpfs, overlayfs, ZFS, F2FS, bcachefs.
        let own = [
            0xEF53,
            0x5846_5342,
            0x9123_683E,
            0x0102_1994,
            0x794C_7630,
            0x2FC1_2FC1,
            0xF2F5_2010,
            0xCA45_1A4E,
        ];
        for number in own {
            assert_eq!(shared_name(number), None, "{number:x}");
        }
        assert_eq!(shared_name(0x6969), Some("NFS"));
        assert_eq!(shared_name(0xFF53_4D42_u32.cast_signed() as u32), Some("CIFS"));
    }

    #[test]
    fn missing_path_uses_filesystem_of_its_ancestor() {
        let dir = tempfile::tempdir().unwrap();
        let known = magic_number(dir.path()).unwrap();
        assert_ne!(known, 0);
        assert_eq!(magic_number(&dir.path().join("a/b")).unwrap(), known);
        // Every Linux has this second file system.
        assert_eq!(magic_number(Path::new("/proc/self")).unwrap(), 0x9FA0);
    }
}
