/**
 * Finds and ends a command and all that it has started.
 *
 * The command leads a session, and a process can leave a session only for a new one. So its descendants are the members
 * of a few sessions: its own, those that its descendants lead, and those of orphans that carry its mark. Without
 * Linux's `/proc`, only the command's process group is found.
 *
 * The mark is inherited in two ways. One is the environment, but a server that sets its process title overwrites what
 * `/proc` shows of that. The other is the soft limit on file locks, which Linux does not enforce, but which `su` and
 * `sudo` may reset.
 */
import { spawnSync } from "node:child_process"
import { randomInt } from "node:crypto"
import { readdirSync, readFileSync, readlinkSync } from "node:fs"
import { performance } from "node:perf_hooks"
import { setTimeout } from "node:timers/promises"

/** The environment variable that marks the descendants of one run of the command. */
export const markVariable = "COTERIE_LEAD_RUN"

/** A mark for one run of the command. */
export const newMark = (): string => String(randomInt(2 ** 47, 2 ** 48 - 1))

/**
 * Gives this process the mark as its limit, for its children to inherit. Node cannot set limits; without `prlimit`,
 * nothing happens.
 */
export const setLimitToMark = (mark: string): void =>
  void spawnSync("prlimit", [`--pid=${process.pid}`, `--locks=${mark}:`], {
    env: { PATH: "/usr/bin:/bin" },
    stdio: "ignore",
    timeout: 1000
  })

/** A command and its descendants. */
export interface Descendants {
  /** Call it until they are. A daemon that has missed the last signals, because it was just starting, gets them now. */
  readonly areGone: () => boolean
  /** Sends the signals to each of them once. */
  readonly signal: (...signals: ReadonlyArray<NodeJS.Signals>) => void
  /** Kills them. Resolves with undefined when they are gone, or with a sentence about those that still run. */
  readonly kill: () => Promise<string | undefined>
}

/** How long a process may take to end after SIGKILL, for example to free its memory. */
const killMillisMax = 10_000
const killPollMillis = 10
/**
 * How long an orphan whose environment cannot be read may still turn out to be a descendant. No process shows one
 * during `exec` or `exit`.
 */
const doubtMillis = 250

/** The descendants of the process `command`, if its id is known, and the orphans with this mark. */
export const descendantsOf = (command: number | undefined, mark: string): Descendants => {
  let sessions = new Set(command === undefined ? [] : [command])
  let last = { signals: [] as ReadonlyArray<NodeJS.Signals>, groups: new Set<number>() }
  let emptySinceMillis: number | undefined

  const find = () => {
    const all = readProcesses()
    const orphans = readOrphans(all)
    const daemons = orphans.filter(
      ({ environ, lockLimit }) => lockLimit === mark || environ.includes(`${markVariable}=${mark}\0`)
    )
    const found = inSessions(all, [...sessions, ...daemons.map(({ session }) => session)])
    // `/proc` may be missing, or hide the processes of other users.
    const isHidden =
      command !== undefined &&
      sessions.has(command) &&
      !found.some(({ group }) => group === command) &&
      send(-command, 0) !== "ESRCH"
    // Empty sessions are forgotten, because their ids may be used again.
    sessions = new Set(found.map(({ session }) => session))
    const living: Array<Member> = found.filter(({ isAlive }) => isAlive)
    if (isHidden) {
      sessions.add(command)
      living.push({ pid: -command, group: command, name: "the command's group" })
    }
    const nowMillis = performance.now()
    emptySinceMillis = living.length === 0 ? (emptySinceMillis ?? nowMillis) : undefined
    const waitMillis = orphans.some(({ environ }) => environ === "") ? doubtMillis : 0
    return { daemons, living, areGone: nowMillis >= (emptySinceMillis ?? Infinity) + waitMillis }
  }

  /** By groups, so that a child that is forked at this moment gets the signal too. */
  const sendOnce = (members: ReadonlyArray<Member>) => {
    for (const { group } of members) {
      if (!last.groups.has(group)) for (const name of last.signals) send(-group, name)
      last.groups.add(group)
    }
  }

  const signal = (...signals: ReadonlyArray<NodeJS.Signals>) => {
    const found = find()
    last = { signals, groups: new Set() }
    sendOnce(found.living)
    return found
  }

  const areGone = () => {
    const found = find()
    sendOnce(found.daemons)
    return found.areGone
  }

  return { areGone, signal, kill: () => killAll(() => signal("SIGKILL")) }
}

const killAll = async (kill: () => { readonly areGone: boolean; readonly living: ReadonlyArray<Member> }) => {
  for (let waitedMillis = 0; ; waitedMillis += killPollMillis) {
    const { areGone, living } = kill()
    if (areGone) return undefined
    const refused = living.filter(({ pid }) => send(pid, 0) === "EPERM")
    if (refused.length > 0)
      return `the command still runs, because this process may not signal ${list(refused)}. End it yourself, and run coterie as the command's user or with the capability KILL`
    if (waitedMillis >= killMillisMax && living.length > 0)
      return `the command still runs, because SIGKILL has not ended ${list(living)}`
    await setTimeout(killPollMillis)
  }
}

/** Sends a signal as `kill` does, and returns the code of its error, if any. */
export const send = (pid: number, signal: NodeJS.Signals | 0): string | undefined => {
  try {
    process.kill(pid, signal)
    return undefined
  } catch (error) {
    return error instanceof Error && "code" in error ? String(error.code) : String(error)
  }
}

const list = (entries: ReadonlyArray<Member>): string =>
  entries.map(({ name, pid }) => `process ${Math.abs(pid)} (${name})`).join(", ")

interface Member {
  readonly pid: number
  readonly name: string
  readonly group: number
}

interface ProcessEntry extends Member {
  readonly parent: number
  readonly session: number
  /** False for a zombie, which only waits for its parent. */
  readonly isAlive: boolean
  /** In clock ticks since the machine started. */
  readonly startedAt: number
}

/** The members of these sessions, and of those that their children lead. */
const inSessions = (all: ReadonlyArray<ProcessEntry>, known: ReadonlyArray<number>): ReadonlyArray<ProcessEntry> => {
  const members = all.filter(({ session }) => known.includes(session))
  const pids = new Set(members.map(({ pid }) => pid))
  const further = all.filter(({ parent, pid }) => pids.has(parent) && !pids.has(pid))
  return further.length === 0 ? members : inSessions(all, [...known, ...further.map(({ session }) => session)])
}

/**
 * The processes that may be daemons of the command, with what may mark them: process 1 or another of our ancestors has
 * adopted them.
 */
const readOrphans = (all: ReadonlyArray<ProcessEntry>) => {
  const byPid = new Map(all.map((entry) => [entry.pid, entry]))
  const lineage: Array<ProcessEntry> = []
  for (
    let entry = byPid.get(process.pid);
    entry !== undefined && !lineage.includes(entry);
    entry = byPid.get(entry.parent)
  )
    lineage.push(entry)
  const isOrphan = ({ isAlive, parent, session, startedAt }: ProcessEntry) =>
    isAlive &&
    startedAt >= (lineage[0]?.startedAt ?? Infinity) &&
    (parent === 1 || lineage.some(({ pid }) => pid === parent)) &&
    lineage.every((own) => own.session !== session)
  return all.filter(isOrphan).map(({ group, name, pid, session }) => ({
    group,
    name,
    pid,
    session,
    environ: readProc(`${pid}/environ`),
    lockLimit: /^Max file locks +(\d+)/m.exec(readProc(`${pid}/limits`))?.[1]
  }))
}

/** All processes that `/proc` shows; none if it is missing or belongs to another namespace. */
const readProcesses = (): ReadonlyArray<ProcessEntry> => {
  const stats = new Map<string, string>()
  try {
    if (readlinkSync("/proc/self") !== String(process.pid)) return []
    // Twice: a process may fork and end between the listing and its turn.
    for (let pass = 0; pass < 2; pass++)
      for (const pid of readdirSync("/proc"))
        if (/^\d+$/.test(pid) && !stats.has(pid)) stats.set(pid, readProc(`${pid}/stat`))
  } catch {
    return []
  }
  return [...stats.values()].flatMap((stat) => {
    const [, pid, name = "", rest] = /^(\d+) \((.*)\) (.*)$/s.exec(stat) ?? []
    if (rest === undefined) return []
    // Numbered as in proc(5).
    const fields = ["", "", "", ...rest.split(" ")]
    const field = (number: number) => Number(fields[number])
    // A process whose first thread has ended looks like a zombie.
    const isAlive = !["Z", "X"].includes(fields[3] ?? "") || field(20) > 1
    return {
      pid: Number(pid),
      name,
      parent: field(4),
      group: field(5),
      session: field(6),
      isAlive,
      startedAt: field(22)
    }
  })
}

/** Empty if the process has ended or is another user's. */
const readProc = (path: string): string => {
  try {
    return readFileSync(`/proc/${path}`, "utf8")
  } catch {
    return ""
  }
}
