/** The checker: which demands on the diagnosis a seed's history breaks. */
import type { Finding } from "@coterie/election"

import type { Harm, History, Injected, Look, LookAtHurt, Remedy, Round, Stop } from "./History.ts"

/** Once the client has failed for this long, "ok" is wrong. */
export const outageMillis = 10_000
/** This long after the repair, a problem is wrong. */
export const recoveryMillis = 30_000

const sources = ["check", "status"] as const

/** One sentence for each broken demand, which begins with the demand's name. Empty if the seed passed. */
export const brokenDemands = (history: History): ReadonlyArray<string> => [
  ...sources.flatMap((source) => {
    const looks = history.looks.filter((look) => look.source === source)
    return [...falseOk(history, looks), ...falseProblems(history, looks), ...misdiagnoses(history, looks)].map(
      ([demand, detail]) => `${demand}: ${source} ${detail}`
    )
  }),
  ...history.looksAtHurt.flatMap((look) =>
    ownViews(history, look).map(([demand, detail]) => `${demand}: check at ${look.member} ${detail}`)
  ),
  ...history.remedies.flatMap(failedRemedy),
  ...history.stops.flatMap(wrongStop)
]

/** For how long the client had failed without a break at that time. */
export const failedFor = (rounds: ReadonlyArray<Round>, at: number): number => {
  const begun = rounds.filter(({ from }) => from <= at)
  const first = begun[begun.findLastIndex(({ error }) => error === undefined) + 1]
  return first === undefined ? 0 : at - first.from
}

/**
 * Whether the look names the members and the cause. One `check` cannot know that a state lasts, so its note about such
 * a state counts.
 */
export const names = (
  { findings, source }: Pick<Look, "findings" | "source">,
  { causes, members, words }: Harm
): boolean => {
  const fitting = findings.filter(
    ({ cause, code, level, problemAfterMillis, summary }) =>
      (level !== "note" || (source === "check" && problemAfterMillis !== undefined)) &&
      ((causes === undefined && words === undefined) ||
        (cause !== undefined && causes?.includes(cause) === true) ||
        (words !== undefined && new RegExp(words, "i").test(`${code} ${summary}`)))
  )
  return fitting.length > 0 && members.every((name) => fitting.some(({ members }) => members.includes(name)))
}

type Broken = readonly [demand: string, detail: string]

const falseOk = ({ rounds }: History, looks: ReadonlyArray<Look>): ReadonlyArray<Broken> =>
  looks
    .flatMap(({ from, isOk, to }): ReadonlyArray<Broken> => {
      // Only the next round shows that the engine had not recovered by the end of the look.
      const next = rounds.find((round) => round.from >= to)
      if (!isOk || next?.error === undefined) return []
      const millis = failedFor(rounds, next.from) - (next.from - from)
      return millis < outageMillis
        ? []
        : [["falseOk", `said ok after the client had failed for ${Math.round(millis / 1000)} s: ${next.error}`]]
    })
    .slice(0, 1)

const falseProblems = ({ repairedAt }: History, looks: ReadonlyArray<Look>): ReadonlyArray<Broken> => {
  const early = looks.find(({ isOk, phase }) => phase === "healthy" && !isOk)
  const repaired = looks.filter(({ phase }) => phase === "repaired")
  const late = repaired.some(({ isOk }) => isOk)
    ? repaired.find(({ from, isOk }) => !isOk && from >= repairedAt + recoveryMillis)
    : (repaired.at(-1) ?? { said: "nothing" })
  return [
    ...(early === undefined ? [] : [["falseProblem", `said of the healthy cluster: ${early.said}`] as const]),
    ...(late === undefined ? [] : [["falseProblem", `said 30 s after the repair: ${late.said}`] as const])
  ]
}

const admits = ({ source, unchecked = [] }: Look, { needsAgents = false, words = "" }: Injected): boolean =>
  source === "check" && needsAgents && unchecked.some(({ what }) => new RegExp(words, "i").test(what))

/** The last look during the faults is the diagnosis. */
const misdiagnoses = (history: History, looks: ReadonlyArray<Look>): ReadonlyArray<Broken> => {
  const look = looks.findLast(({ phase }) => phase === "sick")
  if (look === undefined) return [["unnamed", "was not asked during the faults"]]
  return [
    ...history.faults
      .filter((fault) => !names(look, fault) && !admits(look, fault))
      .map(({ members, name }): Broken => {
        const where = members.length === 0 ? "" : ` (${members.join(", ")})`
        return ["unnamed", `missed "${name}"${where}, and said: ${look.isOk ? "ok" : look.said}`]
      }),
    ...look.findings.flatMap((finding) => untruths(history, look, finding))
  ]
}

/** A hurt member may refuse the look or know little, but its own view must not pass for the cluster's. */
const ownViews = (history: History, look: LookAtHurt): ReadonlyArray<Broken> => {
  const other = history.looks.findLast(({ phase, source }) => phase === "sick" && source === "check")
  return [
    ...(look.isOk && other?.isOk === false ? [["falseOk", `said ok, and elsewhere: ${other.said}`] as const] : []),
    ...look.findings.flatMap((finding) => untruths(history, look, finding))
  ]
}

const untruths = ({ faults, rounds, running }: History, look: Look, finding: Finding): ReadonlyArray<Broken> => {
  const { code, level, members, remedy = "", summary } = finding
  if (level === "note") return []
  const hurt = new Set(faults.flatMap(({ affected = [], members }) => members.concat(affected)))
  const around = rounds.filter(({ from, to }) => to >= look.from - 2000 && from <= look.to)
  const isServed = around.length > 0 && around.every(({ error }) => error === undefined)
  const blamesMember = code === "member.silent" || code === "copy.cutOff"
  const saysStart = code === "member.silent" && remedy.startsWith("start ")
  return [
    blamesMember && !members.every((name) => hurt.has(name)) && "wrongMember",
    saysStart && members.every((name) => running.includes(name)) && "startsWhatRuns",
    level === "outage" && code.startsWith("group.") && isServed && "falseOutage"
  ].flatMap((demand) => (demand === false ? [] : [[demand, `said: ${summary}; ${remedy}`] as const]))
}

const failedRemedy = ({ command, error, isFindingGone, isServed }: Remedy): ReadonlyArray<string> => {
  if (error !== undefined) return [`failedRemedy: ${command} failed: ${error}`]
  if (!isFindingGone) return [`failedRemedy: the finding stayed after ${command}`]
  return isServed === false ? [`failedRemedy: the client still failed after ${command}`] : []
}

/**
 * Whether Coterie expects clients to work on. The trial kills members for good, so a no that only fears their return
 * counts as a yes.
 */
export const expectsService = ({ answer, said }: Pick<Stop, "answer" | "said">): boolean =>
  answer?.isOk === true || said.split(" | ").every((reason) => reason.includes("could come back empty"))

const wrongStop = ({ answer, isServed, killed, question, said }: Stop): ReadonlyArray<string> => {
  if (answer === undefined) return [`wrongStop: ${question} gave no answer: ${said}`]
  if (answer.members.toSorted().join() !== killed.toSorted().join())
    return [`wrongStop: ${question} is about ${killed.join(", ")}, not ${answer.members.join(", ")}`]
  if (expectsService({ answer, said }) === isServed) return []
  return !isServed
    ? [`wrongStop: ${question} said yes, and the client failed without them`]
    : [`wrongStop: ${question} said no, and the client worked without them: ${said}`]
}
