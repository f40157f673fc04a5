/** Members that are running, but have no connection to each other. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, type Rule, rule } from "../../../diagnosis/core/rule.ts"
import type { NodeState } from "../../RaftSurvey.ts"
import type { ClusterView } from "../view/ClusterView.ts"
import { linkFault, namesOf } from "../wording.ts"
import { notFollowing } from "./cases.ts"

type View = ClusterView<NodeState>

interface Cut extends Detection {
  /** Completes the sentence after the first member's name. */
  readonly fault: string
  readonly remedy: string | undefined
}

/** A member that has just started needs a moment to connect. */
const linkMillisMax = 30_000

/**
 * The state of a link that the members report as up, but that was watched and carries nothing. It has failed for a
 * while already.
 */
export const deadLink = { cause: "unknown", detail: "its probes fail, and no heartbeats arrive" } as const

/**
 * An etcd member whose peer port is closed still works, over the connections that it opens. Without that refusal, one
 * end's word is not enough: etcd 3.7 goes on counting a connection whose packets are dropped.
 */
const dialsOut = ({ last, peerPort }: View["running"][number], to: string): boolean =>
  peerPort?.state === "refused" && last.links.get(to) === "up"

/** Cuts between members that both work. While there is a leader, they stop nothing until one end leads. */
const betweenWorking = ({ leader, running }: View): ReadonlyArray<Cut> => {
  const working = running.filter(({ state }) => state !== "cutOff")
  return working.flatMap(({ id, last, name }) => {
    const cuts = working.flatMap((other) => {
      const link = last.links.get(other.id) ?? "up"
      return link === "up" || other.id === last.leader
        ? []
        : [{ ...other, link, ...linkFault(link, other.peerAddress) }]
    })
    return [...Map.groupBy(cuts, ({ why }) => why)].map(([why, same]): Cut => ({
      members: [name, ...namesOf(same)],
      // Each end has a finding of its own.
      subject: name,
      impairs: same.every((other) => dialsOut(other, id)) ? undefined : "link",
      lasts: (leader === undefined && why !== "") || same.some(({ link }) => link === deadLink) ? 0 : linkMillisMax,
      fault: `has no connection to ${listed(same.map((one) => (why === "" ? one.name : `${one.name} at ${one.peerAddress}`)))}${why}`,
      remedy: same[0]?.remedy
    }))
  })
}

/** A member that has no connection to the leader, by the word of either end. */
const fromLeader = (
  { id, last: { links }, name, peerAddress, peerOrigin }: View["running"][number],
  leader: View["members"][number]
): ReadonlyArray<Cut> => {
  const about = { members: [name], explains: notFollowing }
  const inbound = leader.answers?.last.links.get(id) ?? "up"
  if (inbound !== "up" && inbound.cause !== "unknown") {
    const { remedy, why } = linkFault(inbound, peerAddress)
    return [
      {
        ...about,
        fault: `does not follow the leader ${leader.name}, which cannot connect to ${peerAddress}${why}`,
        remedy
      }
    ]
  }
  const others = [...links].filter(([other]) => other !== id)
  const isAlone = others.length > 0 && others.every(([, link]) => link !== "up")
  if (!isAlone && inbound === "up" && (links.get(leader.id) ?? "up") === "up") return []
  const [whom, where] = isAlone ? ["any other member", "theirs"] : [leader.name, leader.peerAddress]
  return [
    {
      ...about,
      fault: `runs, but has no connection to ${whom}, so it does not follow the leader`,
      remedy: `check the firewall and the network between its peer address ${peerAddress} and ${where}${peerOrigin?.startsWith("https:") === true ? ", and the peer certificates" : ""}`
    }
  ]
}

const cutOff = ({ leader, running }: View): ReadonlyArray<Cut> =>
  running.flatMap((member) => (leader !== undefined && member.state === "cutOff" ? fromLeader(member, leader) : []))

/**
 * The rule of the engine with this prefix. `source` is the path at which a member reports its connections, and `more`
 * is other evidence.
 */
export const linkDown = (engine: string, source: string, more = ""): Rule<View> =>
  rule({
    code: `${engine}.linkDown`,
    level: "problem",
    detect: (view: View) => [...cutOff(view), ...betweenWorking(view)],
    summary: ({ fault, members: [name] }) => `${name} ${fault}`,
    remedy: ({ remedy }) => remedy,
    page: {
      meaning:
        "A member has no connection to the leader, so it gets no writes. Or two members that both work have no connection to each other, which stops nothing until one of them leads. Agents allow that for 30 s.",
      seen: `Each member reports its connections at \`${source}\`. ${more}`.trimEnd(),
      remedy:
        "Check the firewall, the network and DNS between the members, and then their peer addresses and peer certificates."
    }
  })
