/** Builds the programs of the Go tools modules (`go/go.mod`, `go/oldest/go.mod`) into `.cache/bin`. */
import { createHash } from "node:crypto"
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"

import { cacheFolder } from "../locate.ts"
import { runProgram } from "./runProgram.ts"

const moduleFolder = join(dirname(dirname(import.meta.dirname)), "go")
const oldestFolder = join(moduleFolder, "oldest")
const stampPath = join(cacheFolder, "built-from.txt")

/** Whether the programs in `.cache/bin` were built from the modules as they are now. */
export const goToolsAreCurrent = (): boolean => {
  try {
    return readFileSync(stampPath, "utf8") === moduleHash()
  } catch {
    return false
  }
}

/** Builds every tool of the modules. Takes minutes the first time; needs Go and a C compiler. */
export const buildGoTools = async (go: string): Promise<void> => {
  mkdirSync(cacheFolder, { recursive: true })
  const environment = {
    GOBIN: cacheFolder,
    GOFLAGS: "-mod=readonly -buildvcs=false",
    CGO_ENABLED: "1",
    // These and the flags shorten the build: no debug information, less optimisation of SQLite, fewer garbage collections in the compiler.
    CGO_CFLAGS: "-O1",
    GOGC: "400"
  }
  const flags = ["-trimpath", "-gcflags=all=-dwarf=false", `-ldflags=-s -w ${rqliteVersionFlag()}`]
  await runProgram([go, "install", ...flags, "tool"], { directory: moduleFolder, environment })
  // Go names a program after the last part of its package's path.
  renameSync(join(cacheFolder, "server"), join(cacheFolder, "etcd-3.7"))
  const nats = join(cacheFolder, "nats-server-2.11")
  await runProgram([go, "build", ...flags, "-o", nats, "github.com/nats-io/nats-server/v2"], {
    directory: oldestFolder,
    environment
  })
  writeFileSync(stampPath, moduleHash())
}

const moduleHash = (): string => {
  const hash = createHash("sha256")
  for (const folder of [moduleFolder, oldestFolder]) {
    for (const name of ["go.mod", "go.sum"]) hash.update(readFileSync(join(folder, name)))
  }
  return hash.digest("hex")
}

/** rqlite learns its version from the linker; otherwise it would say only its major number. */
const rqliteVersionFlag = (): string => {
  const required = /(github\.com\/rqlite\/rqlite\/v\d+) (v\S+)/.exec(readFileSync(join(moduleFolder, "go.mod"), "utf8"))
  return `-X ${required?.[1]}/cmd.Version=${required?.[2]}`
}
