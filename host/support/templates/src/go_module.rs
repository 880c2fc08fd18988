//! Adapts the Go SDK to the project's module: its packages import each other by the module's name.
use crate::sdk_error::SdkError;
use std::{fs, path::Path};

/// The module of new projects, which the SDK's source files import.
pub(crate) const DEFAULT_MODULE: &str = "component";

/// Returns the import path of a directory, from the nearest `go.mod` in or above it.
pub(crate) fn import_path(project: &Path) -> Result<String, SdkError> {
    let not_found = || SdkError::NoGoModule(project.to_owned());
    let project = project.canonicalize().map_err(SdkError::io("read", project))?;
    let root =
        project.ancestors().find(|dir| dir.join("go.mod").is_file()).ok_or_else(not_found)?;
    let file = root.join("go.mod");
    let text = fs::read_to_string(&file).map_err(SdkError::io("read", &file))?;
    let module = module_name(&text).ok_or_else(not_found)?;
    let below_root = project.iter().skip(root.iter().count());
    Ok(below_root.fold(module.to_owned(), |path, part| format!("{path}/{}", part.display())))
}

fn module_name(go_mod: &str) -> Option<&str> {
    let code = go_mod.lines().filter_map(|line| line.split("//").next());
    let mut words = code.flat_map(str::split_whitespace).skip_while(|word| *word != "module");
    words.nth(1).filter(|word| *word != "(").or_else(|| words.next()).map(|w| w.trim_matches('"'))
}

/// Returns Go source code that imports the SDK from the project with this import path.
pub(crate) fn with_import_path(source: &str, import_path: &str) -> String {
    let rewrite = |line: &str| {
        let mut endings = ["/quorate\"\n", "/quorate/contract\"\n"].into_iter();
        match endings.find(|ending| line.starts_with("\t\"") && line.ends_with(ending)) {
            Some(ending) => format!("\t\"{import_path}{ending}"),
            None => line.to_owned(),
        }
    };
    source.split_inclusive('\n').map(rewrite).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_module_name_in_each_spelling() {
        for text in [
            "module a.org/b\n",
            "// the module x\r\nmodule \"a.org/b\" // c\r\ngo 1.24\r\n",
            "module (\n\ta.org/b\n)\n",
        ] {
            assert_eq!(module_name(text), Some("a.org/b"), "{text}");
        }
        assert_eq!(module_name("go 1.24\n"), None);
    }

    #[test]
    fn every_import_of_the_sdk_is_renamed() {
        for (path, bytes) in crate::embedded::sdk_files("go") {
            let renamed = with_import_path(&String::from_utf8_lossy(&bytes), "a.org/b");
            assert!(!renamed.contains("\"component/"), "{path}");
        }
    }

    #[test]
    fn import_path_includes_directories_below_module() {
        let root = tempfile::tempdir().unwrap();
        let project = root.path().join("plugins/hello");
        fs::create_dir_all(&project).unwrap();
        fs::write(root.path().join("go.mod"), "module a.org/ops\n").unwrap();
        assert_eq!(import_path(&project).unwrap(), "a.org/ops/plugins/hello");
    }
}
