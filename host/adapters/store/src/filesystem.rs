//! Which file systems several machines share. A database in WAL mode needs memory that all its
//! processes share, and locks that hold; between machines there is neither.
use std::{io, path::Path};

/// File systems by the number that `statfs` gives, as Linux numbers them.
const SHARED: [(u32, &str); 20] = [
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
    (0x786F_4256, "a folder of VirtualBox"),
    (0xBACB_ACBC, "a folder of VMware"),
    (0x7C7C_6013, "a folder of Parallels"),
];

/// The name of a file system that several machines may share; none for one of this machine.
pub(crate) fn shared(number: u32) -> Option<&'static str> {
    SHARED.iter().find(|(known, _)| *known == number).map(|(_, name)| *name)
}

/// The number of the file system that a path is on, or would be on once it is made.
pub(crate) fn number(path: &Path) -> io::Result<u32> {
    let there = path.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
    // Negative where a kernel's word is narrow: the number is its lower half either way.
    Ok(rustix::fs::statfs(there)?.f_type as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_machines_share_is_told_from_what_is_this_ones() {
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
            assert_eq!(shared(number), None, "{number:x}");
        }
        assert_eq!(shared(0x6969), Some("NFS"));
        assert_eq!(shared(0xFF53_4D42_u32.cast_signed() as u32), Some("CIFS"));
    }

    #[test]
    fn a_path_that_does_not_exist_yet_is_on_the_file_system_of_its_folder() {
        let dir = tempfile::tempdir().unwrap();
        let known = number(dir.path()).unwrap();
        assert_ne!(known, 0);
        assert_eq!(number(&dir.path().join("a/b")).unwrap(), known);
        // The one that every Linux has and that is another.
        assert_eq!(number(Path::new("/proc/self")).unwrap(), 0x9FA0);
    }
}
