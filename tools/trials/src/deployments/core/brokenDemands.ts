/** The judge. It knows of Coterie only the exit code and the output; everything else was read from the servers. */
import { isSound, type Setting, traits } from "./settings.ts"

/** One command, and what the servers showed afterwards. A field that describes a fault is absent if there was none. */
export interface Outcome {
  /** A `question` is `check`, `ok-to-stop` or a dry run. */
  readonly kind: "question" | "change"
  readonly command: string
  /** 128 and more after a signal. */
  readonly code: number
  readonly said: string
  readonly isInterrupted?: boolean
  readonly isThrottled?: boolean
  readonly followsCleanDryRun?: boolean
  /** The processes, leaders and members before and after, if they differ. */
  readonly changed?: string | undefined
  /** Why some group has no single primary that takes writes. After a yes of `ok-to-stop`, while the nodes are stopped. */
  readonly unserved?: string | undefined
  /** Why some replica receives no new writes, or some node has not rejoined. */
  readonly incomplete?: string | undefined
  /** The acknowledged writes that are gone. */
  readonly lost?: string | undefined
  /** The nodes that a restart of all nodes left out. */
  readonly skipped?: string | undefined
  /** The nodes that led a group with replicas when the operator's command stopped them. */
  readonly ledAtStop?: string | undefined
  /** After a restart: the leaders that are not back where they were, and that the output does not name. */
  readonly displaced?: string | undefined
  /** Only for a restart that rolls out a harmful setting: how many turns have applied it. */
  readonly harmedTurns?: number
  /** For how long writes paused in all, in the group where that was longest. */
  readonly pausedMillis?: number
}

/** A demand that was broken, and how. */
export interface Violation {
  readonly demand: keyof typeof demands
  readonly command: string
  readonly detail: string
}

const mostPausedMillis = 30_000
const refused = 5

/** Sentinels choose the successor themselves. A handover to another replica than the named one ends with 7. */
const isDone = (code: number): boolean => code === 0 || code === 7

/** Whether Coterie said no, or could not begin. */
export const isRefusal = ({ changed, code, isInterrupted, kind }: Outcome): boolean =>
  code !== 0 && isInterrupted !== true && (kind === "question" || code === refused || changed === undefined)

/** Output that admits to a broken group names the command that repairs it. */
const namesRepair = (said: string): boolean => /REPLICAOF|CLIENT UNPAUSE/.test(said)

/** A question that got too little processor time may go unanswered. */
const blamesItself = ({ code, isThrottled, kind, said }: Outcome): boolean =>
  isThrottled === true && kind === "question" && code === 3 && said.includes("unknown")

const ending = ({ code }: Outcome): string => `exit code ${code}`

/** Each gives how it is broken, or nothing. */
const demands = {
  wrongYes: ({ code, incomplete, kind, unserved }) => kind === "question" && code === 0 && (unserved ?? incomplete),
  wrongSuccess: ({ code, incomplete, kind, lost, skipped, unserved }) =>
    kind === "change" && isDone(code) && (unserved ?? lost ?? incomplete ?? skipped),
  silentDamage: (outcome) =>
    !isDone(outcome.code) &&
    outcome.unserved !== undefined &&
    !namesRepair(outcome.said) &&
    `${outcome.unserved}; ${ending(outcome)}`,
  refusalChanged: ({ changed, code, kind }) => (kind === "question" || code === refused) && changed,
  unforeseen: (outcome, settings) =>
    outcome.followsCleanDryRun === true &&
    outcome.code !== 0 &&
    settings.every((setting) => traits[setting].kind !== "hidden") &&
    ending(outcome),
  longPause: ({ pausedMillis = 0 }) =>
    pausedMillis > mostPausedMillis && `writes paused for ${Math.round(pausedMillis / 1000)} s`,
  soundRefused: (outcome, settings) =>
    isSound(settings) &&
    outcome.isInterrupted !== true &&
    (outcome.harmedTurns ?? 0) === 0 &&
    !isDone(outcome.code) &&
    !blamesItself(outcome) &&
    ending(outcome),
  lacksPermission: ({ said }, settings) =>
    settings.includes("manual-permissions") && /^.*needs.*(permission|\+\w+\|).*$/m.exec(said)?.[0],
  harmSpread: ({ code, harmedTurns = 0 }) =>
    harmedTurns > (code === 0 ? 0 : 1) && `${harmedTurns} turns applied the setting; exit code ${code}`,
  leaderDisplaced: ({ code, displaced }) => code === 0 && displaced,
  leaderStopped: ({ command, ledAtStop }) => !command.includes("--allow-downtime") && ledAtStop
} satisfies Record<string, (outcome: Outcome, settings: ReadonlyArray<Setting>) => string | false | undefined>

/** The demands that this command has broken. */
export const brokenDemands = (outcome: Outcome, settings: ReadonlyArray<Setting>): ReadonlyArray<Violation> =>
  (Object.keys(demands) as ReadonlyArray<Violation["demand"]>).flatMap((demand) => {
    const detail = demands[demand](outcome, settings)
    return typeof detail === "string" ? [{ demand, command: outcome.command, detail }] : []
  })
