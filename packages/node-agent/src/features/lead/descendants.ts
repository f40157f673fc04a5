/**
 * Finds and ends a command and all that it has started.
 *
 * The command leads a session, and a process can leave a session only for a new one. So its descendants are the members of a few sessions:
 * its own, those that its descendants lead, and those of orphans that carry its mark in their environment. Without Linux's `/proc`, only the
 * command's process group is found.
 */
import { readdirSync, readFileSync, readlinkSync } from "node:fs"
import { setTimeout } from "node:timers/promises"

/** The environment variable that marks the descendants of one run of the command. */
export const markVariable = "COTERIE_LEAD_RUN"

/** A command and its descendants. */
export interface Descendants {
  readonly areGone: () => boolean
  /** Sends the signals to each of them once. */
  readonly signal: (...signals: ReadonlyArray<NodeJS.Signals>) => void
  /** Kills them. Resolves with undefined when they are gone, or with a sentence about those that still run. */
  readonly kill: () => Promise<string | undefined>
}

/** How long a process may take to end after SIGKILL, for example to free its memory. */
const killMillisMax = 10_000
const killPollMillis = 10

/** The descendants of the process `command`, if its id is known, and the orphans with this mark. */
export const descendantsOf = (command: number | undefined, mark: string): Descendants => {
  let sessions = new Set(command === undefined ? [] : [command])

  const find = (): ReadonlyArray<Pick<ProcessEntry, "pid" | "group" | "name">> => {
    const all = readProcesses()
    const found = inSessions(all, [...sessions, ...markedSessions(all, mark)])
    // `/proc` may be missing, or hide the processes of other users.
    const isHidden =
      command !== undefined &&
      sessions.has(command) &&
      !found.some(({ group }) => group === command) &&
      send(-command, 0) !== "ESRCH"
    // Empty sessions are forgotten, because their ids may be used again.
    sessions = new Set(found.map(({ session }) => session))
    const living = found.filter(({ isAlive }) => isAlive)
    if (!isHidden) return living
    sessions.add(command)
    return [...living, { pid: -command, group: command, name: "the command's group" }]
  }

  /** By groups, so that a child that is forked at this moment gets the signal too. */
  const signal = (...signals: ReadonlyArray<NodeJS.Signals>) => {
    const living = find()
    for (const group of new Set(living.map(({ group }) => group)))
      for (const name of signals) send(-group, name)
    return living
  }

  const kill = async () => {
    for (let waitedMillis = 0; ; waitedMillis += killPollMillis) {
      const living = signal("SIGKILL")
      if (living.length === 0) return undefined
      const refused = living.filter(({ pid }) => send(pid, 0) === "EPERM")
      if (refused.length > 0)
        return `the command still runs, because this process may not signal ${list(refused)}. End it yourself, and run coterie as the command's user or with the capability KILL`
      if (waitedMillis >= killMillisMax)
        return `the command still runs, because SIGKILL has not ended ${list(living)}`
      await setTimeout(killPollMillis)
    }
  }
  return { areGone: () => find().length === 0, signal, kill }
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

const list = (entries: ReadonlyArray<Pick<ProcessEntry, "pid" | "name">>): string =>
  entries.map(({ name, pid }) => `process ${Math.abs(pid)} (${name})`).join(", ")

interface ProcessEntry {
  readonly pid: number
  readonly name: string
  readonly parent: number
  readonly group: number
  readonly session: number
  /** False for a zombie, which only waits for its parent. */
  readonly isAlive: boolean
  /** In clock ticks since the machine started. */
  readonly startedAt: number
}

/** The members of these sessions, and of those that their children lead. */
const inSessions = (
  all: ReadonlyArray<ProcessEntry>,
  known: ReadonlyArray<number>
): ReadonlyArray<ProcessEntry> => {
  const members = all.filter(({ session }) => known.includes(session))
  const pids = new Set(members.map(({ pid }) => pid))
  const further = all.filter(({ parent, pid }) => pids.has(parent) && !pids.has(pid))
  return further.length === 0
    ? members
    : inSessions(all, [...known, ...further.map(({ session }) => session)])
}

/** The sessions of daemons: their parent has ended, and process 1 or another of our ancestors has adopted them. */
const markedSessions = (all: ReadonlyArray<ProcessEntry>, mark: string): ReadonlyArray<number> => {
  const byPid = new Map(all.map((entry) => [entry.pid, entry]))
  const lineage: Array<ProcessEntry> = []
  for (
    let entry = byPid.get(process.pid);
    entry !== undefined && !lineage.includes(entry);
    entry = byPid.get(entry.parent)
  )
    lineage.push(entry)
  const isOrphan = ({ parent, session, startedAt }: ProcessEntry) =>
    startedAt >= (lineage[0]?.startedAt ?? Infinity) &&
    (parent === 1 || lineage.some(({ pid }) => pid === parent)) &&
    lineage.every((own) => own.session !== session)
  return all
    .filter(
      (entry) => isOrphan(entry) && readProc(`${entry.pid}/environ`).includes(`${markVariable}=${mark}\0`)
    )
    .map(({ session }) => session)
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
