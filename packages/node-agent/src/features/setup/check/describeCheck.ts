/** The report of `coterie check` as lines for people. */
import { noteLines, problemLines } from "../../../cli/print/describeProblems.ts"
import type { Paint } from "../../../cli/print/output.ts"
import { printable, proseMillis, shortMillis, tableLines } from "../../../cli/print/table.ts"
import { fewOf, plural } from "../../../core/listed.ts"
import { describeBalance } from "../../rebalancer/cli/describeBalance.ts"
import { describeShards } from "../../slots/cli/describeValkey.ts"
import { kindNames } from "../core/target.ts"
import type { CheckReport } from "./CheckReport.ts"

type Group = CheckReport["groups"][number]

/** NATS may have thousands. */
const groupsShown = 10
const none = "-"

/** The engine, its nodes, what Coterie could gain, and what is wrong. */
export const describeCheck = (report: CheckReport, paint: Paint): ReadonlyArray<string> => {
  const { engine, groups, notes, plan, problems, shards, status, unmeasured, url } = report
  const paragraphs = [
    [
      `${kindNames[engine]} at ${url}: ${status === "ok" ? paint.good(status) : paint.bad(status)}`,
      ...problemLines(problems.map(printable), paint)
    ],
    groups.length === 0 ? [] : groupTable(groups, paint),
    shards.length === 0 ? [] : describeShards(shards, paint),
    plan === undefined ? gainLines(groups).map(printable) : planLines(plan, paint),
    [
      ...noteLines(notes, paint),
      ...unmeasured.map((sentence) => `${paint.weak("not measured:")} ${printable(sentence)}`)
    ]
  ]
  const next =
    status === "ok" ? [`Next: coterie init ${url}, with the same login, writes the agents' files.`] : []
  return [...paragraphs, next]
    .filter((lines) => lines.length > 0)
    .flatMap((lines, index) => (index === 0 ? lines : [""].concat(lines)))
}

/** A kind of load of which no node has much is 0 %, and the plan ignores it. An obstacle is no fault of the engine, so it is a note. */
const planLines = (
  { balance, obstacle, ...plan }: NonNullable<CheckReport["plan"]>,
  paint: Paint
): ReadonlyArray<string> => {
  const counted = balance.filter(({ before }) => before > 0)
  return [
    ...(counted.length === 0
      ? ["the cluster has too little load and data to need balancing"]
      : describeBalance({ ...plan, balance: counted }, paint)),
    ...noteLines(obstacle === undefined ? [] : [`slots cannot move yet: ${obstacle}`], paint)
  ]
}

const saving = ({ gain }: Group): number => (gain.verdict === "betterLeader" ? gain.savesMs : 0)
const isTroubled = ({ leader, replicas }: Group): boolean =>
  leader === undefined || replicas.some(({ answers }) => answers === false)

const groupTable = (groups: ReadonlyArray<Group>, paint: Paint): ReadonlyArray<string> => [
  ...tableLines(
    ["GROUP", "REPLICA", "ROLE", "ANSWERS", "POSITION", "LAG", "FROM HERE", "WRITE IF IT LED", "VERSION"].map(
      paint.strong
    ),
    groups
      .toSorted((a, b) => Number(isTroubled(b)) - Number(isTroubled(a)) || saving(b) - saving(a))
      .slice(0, groupsShown)
      .flatMap(({ group, replicas }) =>
        replicas.map((replica, index) => [index === 0 ? group : "", ...replicaRow(replica, paint)])
      )
  ),
  ...(groups.length > groupsShown
    ? [`and ${plural(groups.length - groupsShown, "more group")}; --json lists all`]
    : [])
]

const replicaRow = (
  { answers, fromHereMs, id, lag, position, role, version, writeMs }: Group["replicas"][number],
  paint: Paint
): ReadonlyArray<string> => [
  id,
  role === "nonVoter" ? "no vote" : role,
  answers === undefined ? "?" : answers ? paint.good("yes") : paint.bad("no"),
  String(position ?? none),
  String(lag ?? none),
  fromHereMs === undefined ? none : shortMillis(fromHereMs),
  writeMs === undefined ? none : [...new Set([writeMs.least, writeMs.most].map(shortMillis))].join(" to "),
  version ?? none
]

/** One line for all groups with the same verdict. */
const gainLines = (groups: ReadonlyArray<Group>): ReadonlyArray<string> => {
  const judged = groups.filter(({ leader }) => leader !== undefined).toSorted((a, b) => saving(b) - saving(a))
  const alike = Map.groupBy(judged, ({ gain }) =>
    gain.verdict === "betterLeader" ? `to ${gain.leader}` : gain.verdict
  )
  return [...alike.values()].map((same) => {
    const subject = `${same.length === 1 ? "group" : "groups"} ${fewOf(same.map(({ group }) => group))}`
    const gain = same.at(-1)?.gain
    if (gain?.verdict === "betterLeader")
      return `${subject}: with ${gain.leader} as the leader, each write would be at least ${proseMillis(gain.savesMs)} faster`
    return gain?.verdict === "wellPlaced"
      ? `${subject}: no other leader would make writes noticeably faster`
      : `${subject}: whether another leader would be faster cannot be told from here`
  })
}
