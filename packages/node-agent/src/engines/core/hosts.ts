/**
 * A host is one host under all its names and addresses. Two addresses are different hosts, unless one name resolves to
 * both.
 */
import type { EngineMember } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"

import { hostOf } from "../../core/hostOf.ts"

/**
 * The form in which hosts are compared, and which ssh accepts: in lower case, and IPv6 in its short form without
 * brackets.
 */
export const plainHost = (host: string): string => {
  const bare = host.replace(/^\[(.*)\]$/, "$1").toLowerCase()
  return bare.includes(":") ? (hostOf(`[${bare}]`)?.slice(1, -1) ?? bare) : bare
}

/** Whether a plain host is an IP address, and not a name. */
export const isAddress = (host: string): boolean => /^\d+(\.\d+){3}$|:/.test(host)

/** The host as the member spells it, without brackets. */
export const advertisedHost = ({ address, host = hostOf(address) }: EngineMember): string | undefined =>
  host?.replace(/^\[(.*)\]$/, "$1")

/** The member's host under its own spelling and under each of its addresses. */
export const hostNamesOf = (member: EngineMember): ReadonlyArray<string> =>
  [advertisedHost(member) ?? [], member.hostAddresses ?? []].flat().map(plainHost)

/** HOST:PORT for each address that the member's host name has resolved to. */
export const resolvedAddressesOf = ({ address = "", hostAddresses = [] }: EngineMember): ReadonlyArray<string> => {
  const port = /:(\d+)\/?$/.exec(address)?.[1]
  return port === undefined ? [] : hostAddresses.map((host) => `${host.includes(":") ? `[${host}]` : host}:${port}`)
}

/**
 * The members, with a `canonicalHost` for each one whose host another member spells differently. A name is preferred to
 * an address.
 */
export const joinHosts = (members: ReadonlyArray<EngineMember>): ReadonlyArray<EngineMember> => {
  const sharers = new Map<string, ReadonlySet<EngineMember>>()
  for (const member of members) {
    const joined = new Set([member, ...hostNamesOf(member).flatMap((name) => Array.from(sharers.get(name) ?? []))])
    for (const name of [...joined].flatMap(hostNamesOf)) sharers.set(name, joined)
  }
  return members.map((member) => {
    const [canonical] = [...(sharers.get(hostNamesOf(member)[0] ?? "") ?? [])]
      .flatMap((one) => advertisedHost(one) ?? [])
      .toSorted((a, b) => Number(isAddress(a)) - Number(isAddress(b)) || a.localeCompare(b, "en"))
    const canonicalHost = canonical === advertisedHost(member) ? undefined : canonical
    return canonicalHost === member.canonicalHost ? member : { ...member, canonicalHost }
  })
}

/**
 * The members with what their hosts' names have resolved to. Debian resolves a machine's own name to 127.0.1.1, so a
 * loopback address also stands for those of this machine's `ownAddresses` that members use.
 */
export const withHostAddresses = (
  members: ReadonlyArray<EngineMember>,
  resolved: ReadonlyMap<string, ReadonlyArray<string>>,
  ownAddresses: ReadonlyArray<string>
): ReadonlyArray<EngineMember> => {
  const used = new Set([...members.flatMap(hostNamesOf), ...[...resolved.values()].flat()])
  const own = ownAddresses.filter((address) => used.has(address))
  return joinHosts(
    members.map((member) => {
      const found = resolved.get(advertisedHost(member) ?? "")
      if (found === undefined) return member
      const isHere = found.some((address) => /^127\.|^::1$/.test(address))
      return { ...member, hostAddresses: [...new Set([...found, ...(isHere ? own : [])])] }
    })
  )
}

/** Why the members of a host cannot be told: a name that does not resolve may be the host of any address. */
export const unresolvedHosts = (members: ReadonlyArray<EngineMember>): ReadonlyArray<string> => {
  // The name of a stopped container does not resolve.
  const names = members
    .filter(({ hostAddresses, isReachedByPeers }) => hostAddresses?.length === 0 && isReachedByPeers !== false)
    .flatMap((member) => advertisedHost(member) ?? [])
  const addresses = members.flatMap((member) => advertisedHost(member) ?? []).filter(isAddress)
  return names.length === 0 || addresses.length === 0
    ? []
    : [
        `${fewOf([...new Set(names)])} cannot be resolved, and may be the same host as ${fewOf([...new Set(addresses)])}`
      ]
}
