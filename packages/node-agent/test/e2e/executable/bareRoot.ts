/**
 * A read-only root with the single executable, a shell and their libraries: no Node, no home folder and no `/tmp`.
 * Needs root.
 */
import { execFileSync } from "node:child_process"
import { cpSync, linkSync, mkdirSync, mkdtempSync, realpathSync, writeFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"

import { type Running, startProcess } from "../AgentProcess.ts"
import { builtExecutable } from "./builtExecutable.ts"

/** The mounts end with the namespace. Only `/data` is writable, and nothing in it may be executed. */
const enter = `set -e
root=$1; shift
mount --bind "$root" "$root"
mount --bind "$root/data" "$root/data"
mount -o remount,bind,noexec "$root/data"
mount --bind /dev/null "$root/dev/null"
mount -t proc proc "$root/proc"
mount -o remount,bind,ro "$root"
exec chroot "$root" "$@"`

/** Such a root. */
export interface BareRoot {
  /** Where a path of the root is on this machine. */
  readonly outside: (path: string) => string
  /** Starts a command in the root. */
  readonly start: (words: ReadonlyArray<string>, environment?: Readonly<Record<string, string>>) => Running
}

/** The files that the dynamic linker loads for a program. */
export const librariesOf = (program: string): ReadonlyArray<string> =>
  execFileSync("ldd", [program], { encoding: "utf8" }).match(/\/\S+/g) ?? []

/** Makes the root beside the executable, so it is removed at the end of the run. */
export const makeBareRoot = async (): Promise<BareRoot> => {
  const executable = await builtExecutable()
  const root = mkdtempSync(join(dirname(executable), "root-"))
  for (const folder of ["bin", "data", "dev", "proc"]) mkdirSync(join(root, folder))
  writeFileSync(join(root, "dev/null"), "")
  linkSync(executable, join(root, "bin/coterie"))
  const tools = ["/bin/sh", "/bin/sleep"]
  for (const file of new Set([...tools, ...[executable, ...tools].flatMap(librariesOf)]))
    // The root has no cache of the linker, so a library of another toolchain goes where the linker looks anyway.
    cpSync(realpathSync(file), join(root, /^\/(bin|lib|usr\/lib)/.test(file) ? file : `/lib/${basename(file)}`))
  return {
    outside: (path) => join(root, path),
    start: (words, environment) =>
      startProcess(["unshare", "--mount", "sh", "-c", enter, "sh", root, ...words], {
        PATH: "/bin:/sbin:/usr/bin:/usr/sbin",
        NO_COLOR: "1",
        ...environment
      })
  }
}
