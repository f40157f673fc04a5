/** Addresses that members announce, and that their clients or peers cannot use. */
import { isDowngrade } from "../../../core/isDowngrade.ts"
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, type Rule, rule } from "../../../diagnosis/core/rule.ts"
import type { ListedMember, NodeState } from "../../RaftSurvey.ts"
import { isLocalOnly, isLoopback } from "../addresses.ts"
import { announcedBy, type ClusterView, isHiddenFromClients } from "../view/ClusterView.ts"
import { bySigns } from "./cases.ts"

type View = ClusterView<NodeState>

/** An address that fails. */
export interface WrongAddress extends Detection {
  readonly subject: "client address" | "peer address"
  readonly address: string
  /** Completes the sentence after the address. */
  readonly fault: string
  readonly remedy: string
}

const failures: Readonly<Record<string, string>> = {
  refused: "which refuses connections",
  timedOut: "which does not answer in time",
  nameNotFound: "whose host name is not found",
  certificate: "for which its certificate is not valid"
}

const foundElsewhere = (view: View): ReadonlyArray<WrongAddress> =>
  view.running.flatMap((member) => {
    const address = announcedBy(view, member.id)
    const cause = member.announcedSilence?.cause
    if (cause === undefined || address === undefined || isHiddenFromClients(view, member)) return []
    return {
      members: [member.name],
      subject: "client address",
      cause,
      address,
      fault: failures[cause] ?? "which does not lead to it",
      remedy: `${cause === "refused" ? "have it listen there, or " : ""}correct the address that it announces`
    }
  })

/**
 * If every member announces such an address, their clients may run beside them. Only the configured URL shows that some
 * don't.
 */
const localClientAddresses = (view: View): ReadonlyArray<WrongAddress> => {
  const local = view.members.filter((member) => isHiddenFromClients(view, member))
  const isEverywhere = local.length === view.members.length
  if (isEverywhere && (local.length === 1 || isLoopback(view.local.replace(/^\w+:\/\//, "")))) return []
  return local.map(({ id, name }) => ({
    members: [name],
    subject: "client address",
    cause: "staleAddress",
    address: announcedBy(view, id) ?? "",
    fault: "which leads to it only from its own host",
    remedy: "have it announce an address that other hosts reach"
  }))
}

/** A single node works with such an address, until a second one is added. */
const localPeerAddresses = (view: View): ReadonlyArray<WrongAddress> => {
  const local = view.members.filter(({ peerAddress }) => isLocalOnly(peerAddress))
  const isSingle = view.members.length === 1
  const isOneMachine = !isSingle && view.members.every(({ peerAddress }) => isLoopback(peerAddress))
  // On one machine, such an address is wrong only as a second name for another member's.
  const isAlias = ({ peerAddress }: ListedMember) =>
    !peerAddress.startsWith("127.") &&
    local.some((other) => other.peerAddress === peerAddress.replace(/^.*:/, "127.0.0.1:"))
  return local
    .filter((member) => !isOneMachine || isAlias(member))
    .filter(({ id }) => !isSingle || !isLocalOnly(announcedBy(view, id) ?? "localhost:0"))
    .map(({ name, peerAddress, silence }) => ({
      members: [name],
      subject: "peer address",
      level: isSingle ? "note" : "problem",
      // An rqlite node asks that address for the member's URL, reaches itself, and lists its own. The member has not moved.
      cause: silence?.cause === "staleAddress" ? silence.cause : undefined,
      address: peerAddress,
      fault: isOneMachine ? "which leads to another member" : "where no member on another host reaches it",
      remedy: `correct that address in the list of members${isSingle ? " before you add one" : ", which needs a quorum or else a forced recovery"}`
    }))
}

/** The rules of the engine with this prefix. `more` finds the addresses that only that engine can know to be wrong. */
export const addressRules = (
  engine: string,
  more: (view: View) => ReadonlyArray<WrongAddress> = () => []
): ReadonlyArray<Rule<View>> => [
  rule({
    code: `${engine}.wrongAddress`,
    level: "problem",
    detect: bySigns<View, WrongAddress>(more, foundElsewhere, localClientAddresses, localPeerAddresses),
    summary: ({ address, fault, members, subject }) =>
      subject === "client address"
        ? `${listed(members)} runs, but announces ${address} to clients, ${fault}`
        : `the cluster knows ${listed(members)} at the peer address ${address}, ${fault}`,
    remedy: ({ remedy }) => remedy,
    page: {
      meaning:
        "A member announces an address that its clients or its peers cannot use. `localhost` passes as an address for clients only if all members and your URL use it.",
      seen: "Coterie asks each member at the address in the list of members. Without credentials, it also tries the host of the member's peer address if that fails.",
      remedy:
        "Have the member announce an address that other hosts reach, as the other members do. Changing a peer address needs a quorum, or else a forced recovery."
    }
  }),
  rule({
    code: `${engine}.noTls`,
    level: "problem",
    detect: ({ local, members }: View) =>
      members.flatMap(({ isOutOfReach, name, origin }) =>
        origin !== undefined && isDowngrade(local, origin) && !isOutOfReach
          ? [{ members: [name], cause: "unknown" as const, origin }]
          : []
      ),
    summary: ({ members, origin }) => `${listed(members)} announces ${origin}, without TLS, so Coterie does not ask it`,
    remedy: "give it the TLS settings of the other members",
    page: {
      meaning:
        "Your URL has TLS, but a member announces a URL without it. Coterie does not ask that member, so that no credentials travel in plain text.",
      seen: "The list of members has the URL.",
      remedy: "Give the member the TLS settings of the other members."
    }
  })
]
