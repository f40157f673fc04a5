/** The verdict, the leaders' places, and the nodes. */
import type { Finding, Unchecked } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"
import type { ComponentChildren } from "preact"

import { groupPhrase, onlyGroup } from "../../src/core/groupPhrase.ts"
import { bySentence } from "../../src/core/sentencesOf.ts"
import type { ReplicasReport } from "../../src/features/replicas/model/responses.ts"
import { causesFirst } from "../../src/runtime/status/core/causes.ts"
import { nameOf, usePlacementOf } from "../cluster/placement.ts"
import {
  ageIfStale,
  type Group,
  hasReplicas,
  type Status,
  useExplanation,
  useReplicas,
  useShards,
  useStore
} from "../cluster/readings.ts"
import {
  Card,
  counted,
  duration,
  millis,
  Name,
  Note,
  type Reading,
  sentence,
  serverTime,
  Table,
  tick,
  type Tone,
  problemsOf,
  Verdict,
  whole
} from "../kit.ts"
import { Failures } from "./Failures.tsx"
import { Leaders } from "./Leaders.tsx"
import { Nodes } from "./Nodes.tsx"
import { Replicas } from "./Replicas.tsx"
import { isShowroom, Showroom, Writes } from "./Showroom.tsx"

/** The first view. */
export const Overview = ({ status }: { readonly status: Status }) => {
  const store = useStore()
  const groups = store.data?.groups ?? []
  const { consequences, shown } = causesFirst(status.problems, listWith(status.findings, "code"))
  const problems = [...shown, ...(useShards().data?.spaces.flatMap(problemsOf) ?? [])]
  const replicas = useReplicas()
  const platform = replicas.failure === undefined ? replicas.data : undefined
  const calm = useCalmVerdict(status, groups, platform?.moves)
  const [tone, headline] = alarmOf(status, problems.length, groups, platform) ?? calm
  const leaders = (groups.length > 0 || status.backend !== undefined) && <Leaders status={status} store={store} />
  const findings = bySentence(listWith(status.findings, "code"))
  const draw = (text: string) => {
    const finding = findings.get(text)
    return finding === undefined ? sentence(text) : <Found finding={finding} />
  }
  const unchecked = listWith(status.unchecked, "needs")
  const limits = unchecked.filter(({ isLimit }) => isLimit === true)
  const pausedUntil = status.decided?.pausedUntil
  return (
    <>
      <Verdict tone={tone} headline={headline} facts={factsOf(status, replicas)} problems={problems} draw={draw}>
        <Consequences notes={consequences} draw={draw} />
        {pausedUntil !== undefined && <Paused until={pausedUntil} />}
        <Notes notes={status.notes} draw={draw} />
        {unchecked.filter(({ isLimit }) => isLimit !== true).map(uncheckedNote)}
        {limits.length > 0 && (
          <details>
            <summary>What is never checked</summary>
            {limits.map(uncheckedNote)}
          </details>
        )}
      </Verdict>
      {hasReplicas(status) && <Replicas />}
      {isShowroom ? (
        <div class="pair wider-first">
          {leaders}
          <Writes />
        </div>
      ) : (
        leaders
      )}
      {isShowroom ? (
        <div class="pair wider-first">
          <Nodes status={status} />
          <Showroom />
        </div>
      ) : (
        <Nodes status={status} />
      )}
      <Failures store={store} />
      <Features status={status} />
    </>
  )
}

const notesShown = 4

interface NotesProps {
  readonly notes: ReadonlyArray<string> | undefined
  readonly draw: (note: string) => ComponentChildren
}

/** With many groups there can be a note for each, so all but the first are folded away. */
const Notes = ({ draw, notes = [] }: NotesProps) => {
  const lines = notes.map((note) => (
    <Note key={note} tone="info">
      {draw(note)}
    </Note>
  ))
  return (
    <>
      {lines.slice(0, notesShown)}
      {lines.length > notesShown && (
        <details>
          <summary>{counted(lines.length - notesShown, "more note")}</summary>
          {lines.slice(notesShown)}
        </details>
      )}
    </>
  )
}

/** One line for what is wrong, and the remedy below it. */
const Found = ({ finding: { code, command, remedy, summary } }: { readonly finding: Finding }) => (
  <>
    {sentence(summary)} <span class="why">[{code}]</span>
    {(remedy ?? command) !== undefined && <br />}
    {remedy !== undefined && <span class="why">{command === undefined ? sentence(remedy) : `${remedy}: `}</span>}
    {command !== undefined && <code>{command}</code>}
  </>
)

const Consequences = ({ draw, notes = [] }: NotesProps) =>
  notes.length === 0 ? null : (
    <details>
      <summary>Consequences</summary>
      {notes.map((text) => (
        <Note key={text} tone="warn">
          {draw(text)}
        </Note>
      ))}
    </details>
  )

const uncheckedNote = ({ needs, what }: Unchecked) => (
  <Note key={what} tone="idle">
    Not checked: {what}. That needs {needs}.
  </Note>
)

/** A user's feature may have taken the field's name for something else. */
const listWith = <Item extends object>(list: ReadonlyArray<Item> | undefined, key: keyof Item): ReadonlyArray<Item> =>
  typeof list?.filter === "function" ? list.filter((item: Item | null) => item?.[key] !== undefined) : []

/** The page has views of its own for these fields of the status. */
const drawnFields = new Set(["backend", "locality", "valkey", "decided", "decommission"])

/** The other lines of `coterie status`, those of users' features among them. */
const Features = ({ status }: { readonly status: Status }) => {
  const isDrawn = (name: string) => drawnFields.has(name) || (name === "replicas" && hasReplicas(status))
  const rows = listWith(status.featureLines, "label").filter(({ name }) => !isDrawn(name))
  return rows.length === 0 ? null : (
    <Card title="Features">
      <Table
        of="features"
        rows={rows}
        keyOf={({ name }) => name}
        columns={[
          { title: "Feature", cell: ({ label }) => <Name>{label}</Name> },
          { title: "Status", kind: "wide", cell: ({ text }) => text }
        ]}
      />
    </Card>
  )
}

/** How long the pause lasts. */
export const Paused = ({ until }: { readonly until: string }) => (
  <Note tone="info">
    Automatic moves are paused for another {duration(Date.parse(until) - serverTime(tick.value))}.
  </Note>
)

type Headline = readonly [Tone, string]

/** Undefined while nothing is wrong. */
const alarmOf = (
  { findings, node, status }: Status,
  problems: number,
  groups: ReadonlyArray<Group>,
  platform: ReplicasReport | undefined
): Headline | undefined => {
  if (status === "failed") return ["bad", `The agent on ${node} has failed`]
  if (status === "starting") return ["info", `The agent on ${node} is starting`]
  const stopped = groups.filter(({ alive, needed }) => alive < needed)
  if (problems > 0 && stopped.length > 0)
    return ["bad", `${subjectOf(stopped, "has", "have")} no quorum, so writes fail`]
  const tenants = platform?.groups ?? []
  const unavailable = tenants.filter(({ state }) => state === "unavailable")
  if (unavailable.length > 0) return ["bad", `${subjectOf(unavailable, "is", "are")} unavailable`]
  if (problems === 0) return undefined
  if (listWith(findings, "level").some(({ level }) => level === "outage"))
    return ["bad", "The engine has an outage, so requests fail"]
  const down = listWith(findings, "code").flatMap(({ code, subject = "" }) =>
    code === "replicas.machineDown" ? subject : []
  )
  if (down.length > 0)
    return ["warn", down.length === 1 ? `Machine ${down[0]} is down` : `Machines ${fewOf(down)} are down`]
  const degraded = tenants.filter(({ state }) => state === "degraded")
  if (degraded.length > 0) return ["warn", `${subjectOf(degraded, "is", "are")} degraded`]
  return ["warn", problems === 1 ? "1 problem needs attention" : `${whole(problems)} problems need attention`]
}

/** The first few of the groups by name, with the verb that fits their number. */
const subjectOf = (groups: ReadonlyArray<{ readonly group: string }>, one: string, many: string): string => {
  const names = groups.map(({ group }) => group)
  if (names.length > 1) return `Groups ${fewOf(names)} ${many}`
  return `${names[0] === onlyGroup ? "The engine" : `Group ${names[0]}`} ${one}`
}

const useCalmVerdict = (
  { node, status }: Status,
  groups: ReadonlyArray<Group>,
  moves: ReadonlyArray<unknown> = []
): Headline => {
  const placementOf = usePlacementOf()
  const placed = groups.map((group) => Object.assign(placementOf(group), { name: group.group }))
  const [far, ...others] = placed.filter(({ isFar }) => isFar)
  const { gainMillis = 0, neededMillis = 0 } = useExplanation(far?.name).data?.explanation ?? {}
  if (moves.length > 0) return ["info", `The cluster is healthy, and is moving ${counted(moves.length, "replica")}`]
  const held = placed.find(({ leader }) => leader?.draining === true)
  if (held?.leader !== undefined)
    return ["warn", `Node ${nameOf(held.leader)} is draining, but still leads ${groupPhrase(held.name, "the engine")}`]
  if (status === "draining") return ["info", `Node ${node} is draining, and the cluster is healthy`]
  if (others.length > 0)
    return ["info", `Healthy, but ${whole(others.length + 1)} leaders are far from their best places`]
  // The group's card shows the same explanation, so the two cannot disagree.
  if (far === undefined || gainMillis <= 0 || gainMillis < neededMillis) return ["good", "The cluster is healthy"]
  return [
    "info",
    `Healthy, but the leader of ${groupPhrase(far.name, "the engine")} is far away: moving it would save ${millis(gainMillis)} per write`
  ]
}

/** Only the coordinator can count a platform's groups. */
const groupsFactOf = (status: Status, reading: Reading<ReplicasReport>): string | undefined => {
  const { backend, replicas } = status
  if (backend === undefined) return undefined
  const noun = `${backend.engine} group`
  if (replicas !== undefined || !hasReplicas(status)) return counted(replicas?.groups ?? backend.groups, noun)
  return reading.data && [counted(reading.data.groups.length, noun), ageIfStale(reading)].filter(Boolean).join(" ")
}

const factsOf = (status: Status, replicas: Reading<ReplicasReport>): string => {
  const { election, locality, membership, node, valkey, version } = status
  const { alive, dead, suspect } = membership
  return [
    `${whole(alive)} of ${counted(alive + suspect + dead, "agent")} alive`,
    election &&
      (election.leader === undefined ? "the agents have no leader" : `node ${election.leader} leads the agents`),
    groupsFactOf(status, replicas),
    valkey && `${counted(valkey.slots, "slot")} on ${counted(valkey.primaries, "primary", "primaries")}`,
    locality?.mode === "advise" && "mode advise: no leader moves by itself",
    `seen from node ${node}`,
    !isShowroom && `version ${version}`
  ]
    .filter(Boolean)
    .join(" · ")
}
