/**
 * Gates for suites that need something the machine may lack. Missing: one loud line and `available: false`, for
 * `describe.skipIf`. In the gate and the nightly run a missing thing throws, so that the suite's file fails. In `npm
 * test`, which needs no engine, every request throws.
 */
import { spawnSync } from "node:child_process"

import { type EngineName, engines } from "./Engine.ts"
import { isOlder } from "./install/planInstall.ts"
import { locate, locateCommand, locateOther, version } from "./locate.ts"
import { locatePython } from "./locatePython.ts"

/** Whether the suite can run. */
export interface Gate {
  readonly available: boolean
}

/** One version of an engine, for a suite that passes on each. */
export interface VersionGate extends Gate {
  /** Engine and version, for the suite's name: `etcd 3.4.23`. */
  readonly name: string
  /** Path of the server program, for the `program` option of a start; `undefined` when it is missing. */
  readonly program: string | undefined
}

/** What a suite may need besides engines. */
export type Capability = "root" | "network-namespaces"

/**
 * Whether the engine is installed; to be called once per suite: `describe.skipIf(!requireEngine("rqlite",
 * "driver").available)("driver", ...)`.
 */
export const requireEngine = (engine: EngineName, suite: string): Gate =>
  gate(locate(engine) === undefined ? `ENGINE MISSING: ${engines[engine].binary}` : undefined, suite)

/**
 * The oldest and the newest supported version of the engine, oldest first, each gated like `requireEngine`. Only one
 * when the engine's environment variable names a program, or where just one version can be had.
 */
export const requireVersions = (engine: EngineName, suite: string): ReadonlyArray<VersionGate> => {
  const { binary, otherBinary, variable } = engines[engine]
  const versions = [{ name: binary, program: locate(engine) }]
  const isChosen = (process.env[variable] ?? "") !== ""
  if (otherBinary !== undefined && !isChosen) {
    versions.push({ name: otherBinary, program: locateOther(engine) })
  }
  return versions
    .map(({ name, program }) => ({ name, program, stated: version(engine, program) ?? "0" }))
    .toSorted((a, b) => (isOlder(a.stated, b.stated) ? -1 : 1))
    .map(({ name, program, stated }) => ({
      available: gate(program === undefined ? `ENGINE MISSING: ${name}` : undefined, suite).available,
      name: program === undefined ? name : `${engine} ${stated}`,
      program
    }))
}

/** A Python with psycopg; gated like `requireEngine`. */
export const requirePsycopg = (suite: string): VersionGate => {
  const program = locatePython("psycopg")
  return {
    ...gate(program === undefined ? "CLIENT MISSING: psycopg" : undefined, suite),
    name: "psycopg",
    program
  }
}

/** Whether these programs are installed; like `requireEngine`. */
export const requireCommands = (names: ReadonlyArray<string>, suite: string): Gate => {
  const missing = names.filter((name) => locateCommand(name) === undefined)
  return gate(missing.length === 0 ? undefined : `PROGRAM MISSING: ${missing.join(", ")}`, suite)
}

/** Whether the machine can do something; like `requireEngine`. */
export const requireCapability = (capability: Capability, suite: string): Gate => {
  const missing = missingFor(capability)
  return gate(missing === undefined ? undefined : `CAPABILITY MISSING: ${capability} (${missing})`, suite)
}

/**
 * Why the machine lacks the capability; `undefined` when it has it. Network namespaces need Linux, root, `ip`
 * (iproute2), `ethtool` and the kernel's VXLAN devices; the last is tried in a throwaway namespace.
 */
export const missingFor = (capability: Capability): string | undefined => {
  switch (capability) {
    case "root":
      return missingForRoot()
    case "network-namespaces":
      return missingForNamespaces()
  }
}

const missingForRoot = (): string | undefined => (process.getuid?.() === 0 ? undefined : "needs root")

const missingForNamespaces = (): string | undefined => {
  if (process.platform !== "linux") return "Linux only"
  const root = missingForRoot()
  if (root !== undefined) return root
  const program = ["ip", "ethtool", "unshare"].find((name) => locateCommand(name) === undefined)
  if (program !== undefined) return `program "${program}" not found`
  const trial = "ip link add wanprobe type vxlan id 1 local 127.0.0.1 dstport 4789"
  const { status, stderr } = spawnSync(locateCommand("unshare") ?? "unshare", ["-n", "sh", "-c", trial], {
    encoding: "utf8"
  })
  return status === 0 ? undefined : `no VXLAN device: ${stderr.trim()}`
}

const gate = (missing: string | undefined, suite: string): Gate => {
  const tier = process.env["COTERIE_TIER"] ?? ""
  if (tier === "quick") throw new Error(`a quick test imports the suite "${suite}", which belongs in an e2e test`)
  if (missing === undefined) return { available: true }
  const line = `${missing}: suite "${suite}"`
  if (tier !== "") throw new Error(`${line} must run in the tier ${tier}; run npm run engines:install`)
  console.error(`${line} skipped; run npm run engines:install`)
  return { available: false }
}
