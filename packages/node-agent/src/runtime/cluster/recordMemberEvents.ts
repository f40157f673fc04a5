/** Records the changes that the agent's services report as events. */
import type { Member, Membership, PeerRefusal, Swim, SwimNotice } from "@coterie/membership"
import { Effect, Stream } from "effect"

import { isDraining, versionLabel } from "../../peers/memberLabels.ts"
import type { EventLog } from "../events/EventLog.ts"
import { isMemberNews, nothingSaid, type Said } from "./core/memberEvents.ts"

/** Records changes of members and notices of SWIM until the scope closes. */
export const watchMembers = Effect.fnUntraced(function* (
  { record }: EventLog["Service"],
  { membership, swim }: { readonly membership: Membership["Service"]; readonly swim: Swim["Service"] | undefined }
) {
  const said = new Map((yield* membership.members).map((member) => [member.id, saidBy(member)]))
  yield* watch(
    membership.changes,
    Effect.fnUntraced(function* (change) {
      const { kind, member, previous, reason } = change
      const { id, state } = member
      const before = said.get(id) ?? nothingSaid
      const now = saidBy(member)
      // Members come and go, so one that is gone is forgotten, unless its drain has yet to end.
      if ((state === "dead" || state === "left") && !now.drains) said.delete(id)
      else said.set(id, now)
      if (isMemberNews(change, before, now))
        yield* record({ _tag: "member", change: kind, member: id, from: previous, to: state, reason })
      if (now.drains !== before.drains)
        yield* record({
          _tag: "notice",
          notice: now.drains ? "DrainBegan" : "DrainEnded",
          reason: now.drains ? `${id} is draining` : `${id} is no longer draining`,
          member: id
        })
    })
  )
  if (swim !== undefined)
    yield* watch(swim.notices, (notice) =>
      record({ _tag: "notice", notice: notice._tag, reason: explainNotice(notice), ...aboutWhom(notice) })
    )
})

const saidBy = (member: Member): Said => ({
  isIntroduced: member.metadata[versionLabel] !== undefined,
  drains: isDraining(member)
})

const watch = <A>(stream: Stream.Stream<A>, note: (told: A) => Effect.Effect<void>) =>
  Effect.forkScoped(Stream.runForEach(stream, note), { startImmediately: true })

const aboutWhom = (notice: SwimNotice) => {
  if (notice._tag !== "PeerRefused" && notice._tag !== "UdpBlocked") return {}
  const { address, id } = notice
  return { address, ...(id === undefined ? {} : { member: id }) }
}

/** What would be right, by the word for a refusal. */
const remedies: ReadonlyMap<string, string> = new Map<PeerRefusal, string>([
  ["version", "run compatible releases"],
  ["mode", "set membership.keys_file on all nodes or on none"],
  ["label", "cluster must be the same on all nodes"],
  ["full", "the cluster has reached its maximum size: coterie members force-leave removes dead members"],
  ["unknown_key", "both nodes need a common key; see coterie keyring list"]
])

const withRemedy = (text: string, reason = ""): string =>
  remedies.has(reason) ? `${text}; ${remedies.get(reason)}` : text

const explainNotice = (notice: SwimNotice): string => {
  switch (notice._tag) {
    case "PeerRefused": {
      const { address, detail, id = "somebody", reason } = notice
      return withRemedy(`${id} at ${address} was refused (${reason}): ${detail}`, reason)
    }
    case "JoinFailed":
      return withRemedy(`this node cannot join: ${notice.detail}`, notice.refusal)
    case "NameConflict":
      return `another process uses this node's name at ${notice.other.address}: stop it, or give one of them another node.id`
    case "Superseded":
      return `the process at ${notice.by.address} has taken this node's name; this node no longer takes part: stop it, or give one of them another node.id`
    case "Refuted":
      return notice.accusation === undefined
        ? "refuted a suspicion about this node"
        : `refuted ${notice.accusation.by}'s report that this node is ${notice.accusation.kind}`
    case "Isolated":
      return "this node seems to be cut off: check its network; while it is cut off, it declares no member dead"
    case "Reconnected":
      return "this node is no longer cut off"
    case "Stalled":
      return `this process stalled for ${Math.round(notice.millis)} ms`
    case "UdpBlocked":
      return `${notice.id} at ${notice.address} answers over streams only; packets between it and this node are lost: open UDP between their peer.listen`
  }
}
