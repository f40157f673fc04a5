/**
 * Decides what the installer does, from what it found; nothing here touches the machine. Go builds come before Debian
 * packages, whose rqlite does not exist and whose NATS is too old to choose a leader.
 */
import { type EngineName, engineNames, engines } from "../Engine.ts"

/** What is there of one program. */
export interface Found {
  /** Where the program is; absent when it is missing. */
  readonly path?: string
  /** Its version, where it says one. */
  readonly version?: string
  /** Whether it was installed here from other sources than the Go tools module or the catalogue now names. */
  readonly stale?: boolean
}

/** What the installer found: each engine, and the programs that the WAN emulator and the builds need. */
export interface Findings {
  readonly engines: Readonly<Record<EngineName, Found>>
  /** The second versions of engines, by file name; a missing entry is a missing program. */
  readonly others: Readonly<Record<string, Found>>
  readonly ip: Found
  readonly ethtool: Found
  /** Python with psycopg, a client in the tests of the SQL console. */
  readonly psycopg: Found
  /** Python with redis-py, a client in the trial of handovers under Sentinel. */
  readonly redisPy: Found
  /** Python with pyrqlite, a client in the trial of applications, and with pip, which installs it. */
  readonly pyrqlite: Found
  readonly pip: Found
  /** A C compiler, which rqlite's SQLite needs. */
  readonly cc: Found
  readonly go: Found
  /** Fetches Valkey, Redis 8 and Kubernetes from conda-forge. */
  readonly micromamba: Found
}

/** What the machine allows. */
export interface Machine {
  /** Whether `apt-get` exists. */
  readonly apt: boolean
  /** Whether this process is root. */
  readonly root: boolean
}

/** One line of the report, and what to do for it. */
export type Step =
  | { readonly kind: "present"; readonly item: string; readonly found: Found }
  | { readonly kind: "debian"; readonly item: string; readonly packages: ReadonlyArray<string> }
  | { readonly kind: "go" | "pip"; readonly item: string }
  | { readonly kind: "conda"; readonly item: string; readonly engine: EngineName }
  | { readonly kind: "unavailable"; readonly item: string; readonly advice: string }

/** First NATS version whose step-down takes a preferred leader. */
const natsVersionMin = "2.11"

/** The steps, in the order of the report: one per engine and version, then one per program that is missing. */
export const planInstall = (findings: Findings, machine: Machine): ReadonlyArray<Step> => {
  const steps = engineNames.flatMap((engine) =>
    [planEngine(engine, findings, machine)].concat(planOther(engine, findings))
  )
  const builds = steps.some(({ kind }) => kind === "go")
  return [
    ...steps,
    planProgram({ item: "ip", found: findings.ip, packages: ["iproute2"] }, machine),
    planProgram({ item: "ethtool", found: findings.ethtool, packages: ["ethtool"] }, machine),
    planProgram({ item: "psycopg", found: findings.psycopg, packages: ["python3-psycopg"] }, machine),
    planProgram({ item: "redis-py", found: findings.redisPy, packages: ["python3-redis"] }, machine),
    ...planPyrqlite(findings, machine),
    ...(builds ? [planProgram({ item: "cc", found: findings.cc, packages: ["gcc", "libc6-dev"] }, machine)] : [])
  ]
}

const planPyrqlite = ({ pip, pyrqlite }: Findings, machine: Machine): ReadonlyArray<Step> => {
  if (pyrqlite.path !== undefined) return [{ kind: "present", item: "pyrqlite", found: pyrqlite }]
  const first = planProgram({ item: "pip", found: pip, packages: ["python3-pip"] }, machine)
  return first.kind === "unavailable" ? [first] : [first, { kind: "pip", item: "pyrqlite" }]
}

const planEngine = (engine: EngineName, findings: Findings, machine: Machine): Step => {
  const found = findings.engines[engine]
  const { binary, debianPackage, goTool, conda, variable } = engines[engine]
  const canBuild = goTool && findings.go.path !== undefined
  const canFetch = conda !== undefined && findings.micromamba.path !== undefined
  if (found.path !== undefined && !((canBuild || canFetch) && isOutdated(engine, found))) {
    return { kind: "present", item: binary, found }
  }
  if (canBuild) return { kind: "go", item: binary }
  if (canFetch) return { kind: "conda", item: binary, engine }
  if (conda !== undefined) {
    const advice = `install micromamba, then run this again; or install ${conda.package} ${conda.version} yourself and set ${variable} to its path`
    return { kind: "unavailable", item: binary, advice }
  }
  if (debianPackage === undefined) {
    return { kind: "unavailable", item: binary, advice: goAdvice }
  }
  return planProgram({ item: binary, found: {}, packages: debianPackage.split(" ") }, machine)
}

/** Only Go brings the second version of an engine. */
const planOther = (engine: EngineName, { go, others }: Findings): ReadonlyArray<Step> => {
  const item = engines[engine].otherBinary
  if (item === undefined) return []
  const found = others[item] ?? {}
  const canBuild = go.path !== undefined
  if (found.path !== undefined && !(canBuild && found.stale === true)) return [{ kind: "present", item, found }]
  return [canBuild ? { kind: "go", item } : { kind: "unavailable", item, advice: goAdvice }]
}

const goAdvice = "install Go (and a C compiler), then run this again"

const isOutdated = (engine: EngineName, found: Found): boolean =>
  found.stale === true || (engine === "nats" && isOlder(found.version ?? "0", natsVersionMin))

interface Program {
  readonly item: string
  readonly found: Found
  readonly packages: ReadonlyArray<string>
}

const planProgram = ({ item, found, packages }: Program, machine: Machine): Step => {
  if (found.path !== undefined) return { kind: "present", item, found }
  if (!machine.apt) return { kind: "unavailable", item, advice: `install it with this system's package manager` }
  return machine.root
    ? { kind: "debian", item, packages }
    : {
        kind: "unavailable",
        item,
        advice: `run as root: apt-get install --no-install-recommends ${packages.join(" ")}`
      }
}

/** Whether a dotted version is older than another. */
export const isOlder = (version: string, than: string): boolean => {
  const [left, right] = [version, than].map((text) => text.split(".").map(Number))
  const length = Math.max(left?.length ?? 0, right?.length ?? 0)
  for (let index = 0; index < length; index++) {
    const difference = (left?.[index] ?? 0) - (right?.[index] ?? 0)
    if (difference !== 0) return difference < 0
  }
  return false
}
