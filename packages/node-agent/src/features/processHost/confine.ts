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
import { readFile, readlink, stat } from "node:fs/promises"
import { isAbsolute, join, resolve } from "node:path"
import { promisify } from "node:util"

import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Effect } from "effect"

import type { TlsListener } from "../../engines/EngineHosting.ts"
import { Refused, tryTo } from "../../hosting/replicaFailure.ts"
import { messageOf } from "../../system/attempt.ts"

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

const system = [...libraries, ...namesAndTimes, ...systemCas]

/** The options of bubblewrap. The program and its arguments follow them. */
export const sandboxOptions = ({ readable, writable }: Visible): Effect.Effect<ReadonlyArray<string>> =>
  Effect.promise(async () => {
    const mounts = await Promise.all([...new Set(readable)].map((file) => mountOf(file, [...system, ...writable])))
    return [
      ...each("--ro-bind-try", system),
      ...each("--dev-bind", ["/dev/null", "/dev/urandom"]),
      ...mounts.flat(),
      ...each("--bind", writable),
      "--remount-ro",
      "/",
      "--"
    ]
  })

/** As in Linux. */
const linksMax = 40

/**
 * The options that make one file readable under its path.
 *
 * The sandbox shows the links in its mounted directories, but not their targets. Say a flag names
 * /etc/ssl/certs/ours.pem, which Debian has installed as a link to /usr/local/share/ca-certificates/ours.crt. Nothing
 * can be mounted on that link. So this follows the path as the engine will, and mounts the file where the path ends.
 */
const mountOf = async (file: string, mounted: ReadonlyArray<string>): Promise<ReadonlyArray<string>> => {
  const isShown = (path: string) => mounted.some((directory) => path.startsWith(join(directory, "/")))
  const passed: Array<string> = []
  const names = file.split("/")
  let place = "/"
  let links = 0
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    // The engine can leave only a directory that exists.
    if (name === ".." && !isShown(join(place, "/"))) passed.push("--dir", place)
    const next = join(place, name)
    const target = isShown(next) && links < linksMax ? await readlink(next).catch(() => undefined) : undefined
    if (target === undefined) place = next
    else {
      links += 1
      names.unshift(...target.split("/"))
      if (isAbsolute(target)) place = "/"
    }
  }
  return isShown(place) ? passed : [...passed, "--ro-bind", file, place]
}

/**
 * Returns an effect that gives its path, or says what to install or set. A run that fails is repeated only after a
 * while.
 */
export const findBubblewrap = (find: (name: string) => Effect.Effect<{ readonly path: string } | undefined>) =>
  Effect.gen(function* () {
    let working: string | undefined
    const { get: probe } = yield* makeSteadyCache(Effect.flatMap(find("bwrap"), tryOut), "10 seconds")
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
  const args = [...(yield* sandboxOptions({ readable: [path], writable: [] })), path, "--version"]
  return yield* Effect.tryPromise({
    try: () => promisify(execFile)(path, args, { timeout: 10_000, cwd: "/" }).then(() => path),
    catch: (cause) =>
      new Refused({
        message: `this node cannot confine a replica (${lastLineOf(cause)}); allow user namespaces for bwrap, and in the agent's unit set RestrictNamespaces=user mnt, add @mount to SystemCallFilter, and remove RestrictSUIDSGID`
      })
  })
})

/**
 * The files outside the replica's directory that these arguments name, also within a list such as `jwt,pub-key=FILE`. A
 * relative path begins at that directory.
 */
export const filesNamedIn = (args: ReadonlyArray<string>, directory: string): Effect.Effect<ReadonlyArray<string>> =>
  Effect.promise(async () => {
    const named = args.map(async (word) => {
      const whole = await filesAmong([word.slice(word.indexOf("=") + 1)], directory)
      return whole.length > 0 ? whole : filesAmong(word.split(/[=,]/), directory)
    })
    return (await Promise.all(named)).flat()
  })

const filesAmong = async (words: ReadonlyArray<string>, directory: string) => {
  const paths = words
    .map((word) => (isAbsolute(word) ? word : `${directory}/${word}`))
    .filter((path) => !resolve(path).startsWith(`${directory}/`))
  const found = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)))
  return paths.filter((_, index) => found[index]?.isFile() === true)
}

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
