/** Nodes whose identity differs from what the cluster expects. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, type Rule, rule } from "../../../diagnosis/core/rule.ts"
import type { NodeState } from "../../RaftSurvey.ts"
import { canSpare, type ClusterView, twinOf } from "../view/ClusterView.ts"
import { namesOf } from "../wording.ts"

type View = ClusterView<NodeState>

/** The advice for a node whose data the cluster may still need. */
export const keepData = "keep its data until the cluster has a quorum of up-to-date members"

interface Outsider extends Detection {
  readonly fault: string
  readonly remedy: string
}

/** Whether a node at an address of its own still lists one of the members. */
const wasMember = ({ members }: View, { members: theirs, peerAddress }: NodeState): boolean =>
  peerAddress !== undefined &&
  members.every((member) => member.peerAddress !== peerAddress) &&
  theirs.some((one) => members.some((member) => member.peerAddress === one.peerAddress))

/** A node with a member's id is a twin, or that member after a move. */
const strays = (view: View): ReadonlyArray<Outsider> => {
  const all = namesOf(view.members)
  // Without a word from the members, such a node may have the only data that is left.
  const areAllDown = view.running.length === 0 && view.members.every(({ state }) => state === "down")
  return view.strays
    .filter(({ last, origin }) => twinOf(view, last) === undefined && (origin === view.local || wasMember(view, last)))
    .map(({ last, origin }) =>
      areAllDown && last.members.length > 0
        ? {
            members: all,
            cause: "staleAddress",
            fault: `the node at ${origin} runs as ${last.id}, and none of its cluster's members ${listed(all)} answers`,
            remedy:
              "keep every data directory, and give the nodes their former ids and addresses, unless this node was removed"
          }
        : {
            members: [],
            subject: origin,
            fault: `the node at ${origin} runs, but is not a member of the cluster of ${listed(all)}`,
            remedy: `keep clients away from it, and ${canSpare(view, []) ? "stop it, or set its data aside and let it join again" : keepData}`
          }
    )
}

/** A node gives no vote to one that it does not list. With a leader, the lists soon agree. */
const unlisted = ({ leader, running }: View, recovery: string): ReadonlyArray<Outsider> =>
  running
    .flatMap(({ last: { members }, name }) => {
      const missing = namesOf(running.filter(({ id }) => members.length > 0 && members.every((one) => one.id !== id)))
      if (leader !== undefined || missing.length === 0) return []
      return {
        members: [name, ...missing],
        fault: `${name} does not list ${listed(missing)} as a member, so they elect no leader together`,
        remedy: `run check at ${name}, and restore the quorum of its members; then let the others join that cluster; if that is impossible, ${recovery}`
      }
    })
    .slice(0, 1)

/** The rule of the engine with this prefix. `recovery` says how to go on without a majority. */
export const notMember = (engine: string, recovery: string): Rule<View> =>
  rule({
    code: `${engine}.notMember`,
    level: "problem",
    detect: (view: View) => [...unlisted(view, recovery), ...strays(view)],
    summary: ({ fault }) => fault,
    remedy: ({ remedy }) => remedy,
    page: {
      meaning:
        "A node runs, but its cluster does not count it as a member: it was removed or left out, or the ids or addresses have changed. Its clients get no new writes.",
      seen: "Coterie compares the nodes' own ids with their lists of members. It usually finds a removed node only at that node's own URL.",
      remedy:
        "Keep clients away from the node, and keep its data until the cluster has a quorum of up-to-date members. Then stop the node, or let it join again."
    }
  })
