/** Addresses that members announce, and that their clients or peers cannot use. */
import { isDowngrade } from "../../../core/isDowngrade.ts"
import type { Finding, MemberSilence } from "../../../EngineReading.ts"
import type { ListedMember, NodeState } from "../RaftSurvey.ts"
import type { ClusterView } from "./clusterView.ts"

type View = ClusterView<NodeState>

/** The findings about the addresses in the list of members. */
export const addressFindings = (view: View): ReadonlyArray<Finding> => [
  ...plainAddresses(view),
  ...foundElsewhere(view),
  ...localClientAddresses(view),
  ...localPeerAddresses(view)
]

/** Whether the address leads every caller to its own host. */
export const isLocalOnly = (address: string): boolean =>
  /^(\w+:\/\/)?(localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1?\]):\d+$/.test(address)

/** Whether the list shows that clients on other hosts cannot use this member. On one machine, any loopback address will do. */
export const isHiddenFromClients = (view: View, { id, peerAddress }: ListedMember): boolean =>
  isLocalOnly(announcedBy(view, id) ?? "") && !isLoopback(peerAddress)

const isLoopback = (address: string): boolean => isLocalOnly(address) || address.startsWith("127.")

/** The address that a member announces to clients. The configured node may have been asked at another. */
export const announcedBy = ({ running }: View, id: string): string | undefined =>
  running
    .flatMap(({ last }) => last.members)
    .find((member) => member.id === id && member.origin !== undefined)?.origin

/**
 * Origins to try for a silent member that its peers still reach: the host of its peer address, with the port that it announces or the local
 * node's port. Maps each origin to that peer address.
 */
export const originsAtPeerHosts = ({ local, members }: View): ReadonlyMap<string, string> =>
  new Map(
    members
      .filter(({ isReachedByPeers, silence }) => isReachedByPeers === true && silence?.cause !== "login")
      .flatMap(({ origin, peerAddress }) =>
        (origin === undefined ? [] : [origin, local])
          .flatMap((sample) => atPeerHost(sample, peerAddress) ?? [])
          .map((guess) => [guess, peerAddress] as const)
      )
  )

/** The origin with the scheme and port of the sample, on the host of a peer address. */
export const atPeerHost = (sample: string, peerAddress: string): string | undefined => {
  const url = URL.parse(sample)
  return URL.parse(`${url?.protocol}//${peerAddress.replace(/:\d+$/, "")}:${url?.port}`)?.origin
}

const failures: Readonly<Record<string, string>> = {
  refused: "which refuses connections",
  timedOut: "which does not answer in time",
  nameNotFound: "whose host name is not found",
  certificate: "for which its certificate is not valid"
}

/** A member that runs, and cannot be reached at the origin that it announces. */
export const wrongOrigin = (name: string, origin: string, { cause }: MemberSilence): Finding => ({
  code: "wrongAddress",
  level: "problem",
  members: [name],
  cause,
  summary: `${name} runs, but announces ${origin} to clients, ${failures[cause] ?? "which does not lead to it"}`,
  remedy: `${cause === "refused" ? "have it listen there, or " : ""}correct the address that it announces`
})

const foundElsewhere = (view: View): ReadonlyArray<Finding> =>
  view.running.flatMap((member) => {
    const origin = announcedBy(view, member.id)
    return member.announcedSilence === undefined || origin === undefined || isHiddenFromClients(view, member)
      ? []
      : [wrongOrigin(member.name, origin, member.announcedSilence)]
  })

const plainAddresses = ({ local, members }: View): ReadonlyArray<Finding> =>
  members
    .filter(({ origin }) => origin !== undefined && isDowngrade(local, origin))
    .map(({ name, origin }) => ({
      code: "noTls",
      level: "problem",
      members: [name],
      cause: "unknown",
      summary: `${name} announces ${origin}, without TLS, so Coterie does not ask it`,
      remedy: "give it the TLS settings of the other members"
    }))

/** If every member announces such an address, their clients may run beside them. Only the configured URL shows that some don't. */
const localClientAddresses = (view: View): ReadonlyArray<Finding> => {
  const local = view.members.filter((member) => isHiddenFromClients(view, member))
  const isEverywhere = local.length === view.members.length
  if (isEverywhere && (local.length === 1 || isLoopback(view.local.replace(/^\w+:\/\//, "")))) return []
  return local.map(({ id, name }) => ({
    code: "wrongAddress",
    level: "problem",
    members: [name],
    cause: "staleAddress",
    summary: `${name} announces ${announcedBy(view, id)} to clients, which leads to it only from its own host`,
    remedy: "have it announce an address that other hosts reach"
  }))
}

/** A single node works with such an address, until a second one is added. */
const localPeerAddresses = (view: View): ReadonlyArray<Finding> => {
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
      code: "wrongAddress",
      level: isSingle ? "note" : "problem",
      members: [name],
      // An rqlite node asks that address for the member's URL, reaches itself, and lists its own. The member has not moved.
      cause: silence?.cause === "staleAddress" ? silence.cause : undefined,
      summary: `the cluster knows ${name} at the peer address ${peerAddress}, ${isOneMachine ? "which leads to another member" : "where no member on another host reaches it"}`,
      remedy: `correct that address in the list of members${isSingle ? " before you add one" : ", which needs a quorum or else a forced recovery"}`
    }))
}
