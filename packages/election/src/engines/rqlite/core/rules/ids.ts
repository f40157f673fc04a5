/** Operators choose the ids of rqlite's nodes, so a node can have a wrong one. */
import { rule } from "../../../diagnosis/core/rule.ts"
import { keepData } from "../../../raft/core/rules/identity.ts"
import { canSpare, twinOf } from "../../../raft/core/view/ClusterView.ts"
import type { RqliteView } from "../RqliteFacts.ts"

export const idRules = [
  rule({
    code: "rqlite.idChanged",
    level: "problem",
    // The node has answered, so the cluster is not unread.
    explainsAll: ["group.unknown"],
    detect: ({ leader, members }: RqliteView) =>
      members.flatMap(({ id, movedTo, name, peerAddress, renamed }) =>
        renamed?.id === undefined || movedTo !== undefined
          ? []
          : {
              members: [name],
              level: (leader ?? renamed.leader) === undefined ? ("outage" as const) : ("problem" as const),
              cause: "staleAddress" as const,
              id,
              peerAddress,
              newId: renamed.id
            }
      ),
    summary: ({ id, newId, peerAddress }) =>
      `the node at ${peerAddress} runs with the id ${newId}, but the cluster knows it as ${id}`,
    remedy: ({ id }) => `keep its data, and restart it with the id ${id}`,
    page: {
      meaning:
        "The node at a member's peer address runs under an id that the cluster does not know. That is an outage if there is no leader.",
      seen: "Coterie compares the id and the peer address in each node's status with the list of members.",
      remedy: "Keep the node's data, and restart it with its former id."
    }
  }),
  rule({
    code: "rqlite.duplicateId",
    level: "problem",
    detect: (view: RqliteView) =>
      view.strays.flatMap(({ last, origin }) => {
        const twin = twinOf(view, last)
        return twin?.answers === undefined ? [] : [{ members: [twin.name], subject: origin, twin }]
      }),
    summary: ({ subject, twin }) =>
      `the node at ${subject} gets no writes: the member at ${twin.origin} has its id ${twin.id}`,
    remedy: ({ subject }, view) =>
      `stop the node at ${subject}, and ${canSpare(view, []) ? "let it join with an id of its own and a new data directory" : keepData}`,
    page: {
      meaning: "Two nodes have one id. The one that joined last has displaced the other, which gets no more writes.",
      seen: "No list of members shows the node that was displaced, so `check` finds it only at that node's own URL. An agent remembers where it was.",
      remedy:
        "Stop the node that was displaced. Once the cluster has a quorum of up-to-date members, let it join with an id of its own and a new data directory."
    }
  })
]
