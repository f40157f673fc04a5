/** The verdict, the leaders' places, and the nodes. */
import { placementOf } from "../cluster/placement.ts"
import { type Group, type Status, useShards, useStore } from "../cluster/readings.ts"
import {
  counted,
  duration,
  millis,
  Note,
  sentence,
  serverTime,
  tick,
  type Tone,
  troublesOf,
  Verdict,
  whole
} from "../kit.ts"
import { Leaders } from "./Leaders.tsx"
import { Nodes } from "./Nodes.tsx"
import { isShowroom, Showroom, Writes } from "./Showroom.tsx"

/** The first view. */
export const Overview = ({ status }: { readonly status: Status }) => {
  const store = useStore()
  const groups = store.data?.groups ?? []
  const problems = [...status.problems, ...(useShards().data?.spaces.flatMap(troublesOf) ?? [])]
  const [tone, headline] = verdictOf(
    status,
    problems.length,
    groups.filter((group) => placementOf(group).isFar)
  )
  const leaders = (groups.length > 0 || status.backend !== undefined) && (
    <Leaders status={status} store={store} />
  )
  const pausedUntil = status.decided?.pausedUntil
  return (
    <>
      <Verdict tone={tone} headline={headline} facts={factsOf(status)} problems={problems}>
        {pausedUntil !== undefined && <Paused until={pausedUntil} />}
        {status.notes?.map((note) => (
          <Note key={note} tone="info">
            {sentence(note)}
          </Note>
        ))}
      </Verdict>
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
    </>
  )
}

/** How long the pause lasts. */
export const Paused = ({ until }: { readonly until: string }) => (
  <Note tone="info">
    Automatic moves are paused for another {duration(Date.parse(until) - serverTime(tick.value))}.
  </Note>
)

const verdictOf = (
  { node, status }: Status,
  problems: number,
  far: ReadonlyArray<Group>
): readonly [Tone, string] => {
  if (status === "failed") return ["bad", `The agent on ${node} has failed`]
  if (status === "starting") return ["info", `The agent on ${node} is starting`]
  if (problems > 0)
    return ["warn", `${counted(problems, "problem")} ${problems === 1 ? "needs" : "need"} attention`]
  if (status === "draining") return ["info", `${node} is draining, and the cluster is healthy`]
  const [first] = far
  if (first === undefined) return ["good", "The cluster is healthy"]
  if (far.length > 1)
    return ["info", `Healthy, but ${whole(far.length)} leaders are far from their best places`]
  const { best, leader } = placementOf(first)
  const saving = millis((leader?.writeMs ?? 0) - (best?.writeMs ?? 0))
  return [
    "info",
    `Healthy, but the leader of group ${first.group} is far away: moving it would save ${saving} per write`
  ]
}

const factsOf = ({
  backend,
  election,
  membership: { alive, dead, suspect },
  node,
  valkey,
  version
}: Status): string =>
  [
    `${whole(alive)} of ${counted(alive + suspect + dead, "node")} alive`,
    election &&
      (election.leader === undefined
        ? "the agents have no leader"
        : `node ${election.leader} leads the agents`),
    backend && counted(backend.groups, `${backend.engine} group`),
    valkey && `${counted(valkey.slots, "slot")} on ${counted(valkey.primaries, "primary", "primaries")}`,
    `seen from node ${node} · version ${version}`
  ]
    .filter((fact) => fact !== undefined)
    .join(" · ")
