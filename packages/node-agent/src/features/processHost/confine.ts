/**
 * Shows a replica only its own files.
 *
 * All replicas run as the agent's user, and a client of rqlite can name paths: `ATTACH` reads another group's database,
 * and `VACUUM INTO` writes into the agent's state directory. So with `confine: true`, bubblewrap starts the engine in
 * an empty, read-only root. It can write to the replica's directory and the profile's `confinePaths`, and read the
 * program, the libraries, a few system files, and each file that a flag names. It has no /proc, through which another
 * replica's directory could be reached, and no writable tmpfs, which would be the machine's memory.
 *
 * A mounted file stays the same when it is replaced by a rename. That suits the files that the engine reads only at its
 * start. But a certificate is renewed while the replica runs, and its directory holds the agent's secrets too. So the
 * replica gets a copy, which the host keeps up to date.
 */
import { execFile } from "node:child_process"
import { readFile, stat } from "node:fs/promises"
import { join, resolve } from "node:path"
import { promisify } from "node:util"

import { replaceFile } from "@coterie/membership/replaceFile"
import { Effect } from "effect"

import { messageOf } from "../../runtime/engines/attempt.ts"
import type { TlsListener } from "../../runtime/engines/EngineHosting.ts"
import { Refused, tryTo } from "../../runtime/replicaFailure.ts"

const libraries = ["/lib", "/lib64", "/usr/lib", "/usr/lib64", "/usr/local/lib", "/etc/ld.so.cache"]
const namesAndTimes = ["/etc/hosts", "/etc/nsswitch.conf", "/etc/resolv.conf", "/etc/localtime", "/usr/share/zoneinfo"]

/** For an engine's own uploads. */
const systemCas = ["/etc/ssl/certs", "/etc/pki/tls/certs", "/etc/pki/ca-trust", "/usr/share/ca-certificates"]

const each = (option: string, paths: ReadonlyArray<string>) =>
  [...new Set(paths)].flatMap((path) => [option, path, path])

interface Visible {
  readonly readable: ReadonlyArray<string>
  readonly writable: ReadonlyArray<string>
}

/** The options of bubblewrap. The program and its arguments follow them. */
export const sandboxOptions = ({ readable, writable }: Visible): ReadonlyArray<string> => [
  ...each("--ro-bind-try", [...libraries, ...namesAndTimes, ...systemCas]),
  ...each("--dev-bind", ["/dev/null", "/dev/urandom"]),
  ...each("--ro-bind", readable),
  ...each("--bind", writable),
  "--remount-ro",
  "/",
  "--"
]

/**
 * Returns an effect that gives its path, or says what to install or set. A run that fails is repeated only after a
 * while.
 */
export const findBubblewrap = (find: (name: string) => Effect.Effect<{ readonly path: string } | undefined>) =>
  Effect.gen(function* () {
    let working: string | undefined
    const probe = yield* Effect.cachedWithTTL(Effect.flatMap(find("bwrap"), tryOut), "10 seconds")
    return Effect.flatMap(find("bwrap"), (found) =>
      found !== undefined && found.path === working
        ? Effect.succeed(working)
        : Effect.map(probe, (path) => (working = path))
    )
  })

/** The error of a program ends with what it has printed. */
const lastLineOf = (cause: unknown) => messageOf(cause).trim().split("\n").at(-1)

const tryOut = Effect.fnUntraced(function* (found: { readonly path: string } | undefined) {
  if (found === undefined)
    return yield* new Refused({
      message: "confine: true needs the program bwrap; install the package bubblewrap"
    })
  const { path } = found
  const args = [...sandboxOptions({ readable: [path], writable: [] }), path, "--version"]
  return yield* Effect.tryPromise({
    try: () => promisify(execFile)(path, args, { timeout: 10_000, cwd: "/" }).then(() => path),
    catch: (cause) =>
      new Refused({
        message: `this node cannot confine a replica (${lastLineOf(cause)}); allow user namespaces for bwrap, and in the agent's unit set RestrictNamespaces=user mnt, add @mount to SystemCallFilter, and remove RestrictSUIDSGID`
      })
  })
})

/** The files outside the replica's directory that these arguments name, also within a list such as `jwt,pub-key=FILE`. */
export const filesNamedIn = (args: ReadonlyArray<string>, directory: string): Effect.Effect<ReadonlyArray<string>> =>
  Effect.filter(
    args
      .flatMap((word) => [word.slice(word.indexOf("=") + 1), ...word.split(/[=,]/)])
      .filter((path) => path.startsWith("/") && !path.startsWith(`${directory}/`)),
    (path) =>
      Effect.promise(() =>
        stat(path).then(
          (file) => file.isFile(),
          () => false
        )
      )
  )

/** By the path in a flag, the replica's own copy of each certificate and key. */
export const copiesOf = (listeners: ReadonlyArray<TlsListener>, directory: string): ReadonlyMap<string, string> => {
  const paths = new Set(listeners.flatMap(({ cert, key }) => [key, cert]).filter((path) => path !== undefined))
  return new Map(Array.from(paths, (path, index) => [path, join(directory, "tls", `${index}.pem`)]))
}

/** A key comes before its certificate, so the engine finds both once the certificate has changed. */
export const refreshCopies = (copies: ReadonlyMap<string, string>, directory: string) =>
  tryTo(`copy the certificates to ${directory}`, async () => {
    for (const [original, copy] of copies) {
      const text = await readFile(resolve(directory, original), "utf8")
      if (text !== (await readFile(copy, "utf8").catch(() => undefined))) await replaceFile(copy, text)
    }
  })
