/** Phrases that the rules of etcd and rqlite share. */
import type { MemberSilence } from "../../../EngineReading.ts"
import type { Difference } from "../../diagnosis/core/differences.ts"
import { listed } from "../../diagnosis/core/names.ts"
import type { NodeState } from "../RaftSurvey.ts"
import { canSpare, type ClusterView } from "./view/ClusterView.ts"

type View = ClusterView<NodeState>

export const namesOf = (members: ReadonlyArray<{ readonly name: string }>): ReadonlyArray<string> =>
  members.map(({ name }) => name)

/** The advice for members whose data is wrong. It gives up no data unless a quorum has the right data. */
export const replacing = (view: View, names: ReadonlyArray<string>): string =>
  canSpare(view, names)
    ? `replace ${listed(names)}, and keep a copy of the old data`
    : "no other quorum of up-to-date members exists, so back up every member before you replace any"

/** The advice for members whose data differs. The majority may be the wrong side, as after a restore on one member. */
export const reconciling = (view: View, few: ReadonlyArray<string>): string =>
  canSpare(view, few)
    ? `back up both sides; then replace ${listed(few)}, or if the right data is there, restore the whole cluster from it`
    : "back up every member; then restore the whole cluster from the one with the right data"

/** Such as "-fk is on at n3, but off at n1 and n2". */
export const describeDifference = ({ setting, sides: [usual, ...others] }: Difference): string =>
  `${setting} is ${others.map(({ members, value }) => `${value} at ${listed(members)}`).join(", ")}, but ${usual?.value} at ${listed(usual?.members ?? [])}`

const linkFaults: Readonly<Record<string, readonly [string, string]>> = {
  refused: ["connection refused", "check the firewall and the announced peer addresses"],
  timedOut: ["no answer in time", "check the firewall, the network and the announced peer addresses"],
  nameNotFound: ["host name not found", "check DNS and the announced peer addresses"],
  certificate: ["a certificate is refused", "correct the peer certificates, or the CA that the members trust"]
}

/**
 * Why a connection between members fails, to append to a sentence, and what to do. The error's own text holds ports and
 * times that change.
 */
export const linkFault = ({ cause, detail }: MemberSilence, peerAddress: string) => {
  const [why, remedy = "check the network, the peer addresses and the peer certificates"] = linkFaults[cause] ?? []
  const mayBeStale = (cause === "refused" || cause === "timedOut") && !/^(\[|[\d.]+:)/.test(peerAddress)
  return {
    why: why === undefined ? "" : ` (${/x509: [^:]*/.exec(detail)?.[0] ?? why})`,
    remedy: mayBeStale ? `${remedy}; on a member's host, DNS may still give an old address` : remedy
  }
}
