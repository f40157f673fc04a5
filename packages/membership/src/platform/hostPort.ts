/** Addresses written as host:port, with an IPv6 address in brackets: `node-1:7480`, `10.0.0.1:7480`, `[::1]:7480`. */
import { Result } from "effect"
import { NetAddress } from "effect/net"

/** A name or an IP address, with a port. */
export interface HostPort {
  /** Without brackets. */
  readonly host: string
  /** 1 to 65535, or 0 to listen on one that the system chooses. */
  readonly port: number
}

/** Enough for every name in DNS, and for an IPv6 address with a zone, as in `fe80::1%eth0`. */
const form = /^(?:\[([\da-f:.]{2,45}(?:%[^\s\]]{1,64})?)\]|([^\s:[\]/]{1,255})):(\d{1,5})$/i

/** The parts of an address, or undefined if the text is not one. For a listening address, `portMin` may be 0. */
export const parseHostPort = (text: string, portMin = 1): HostPort | undefined => {
  const [, bracketed, bare, digits] = form.exec(text) ?? []
  const host = bracketed ?? bare
  const port = Number(digits)
  return host !== undefined && port >= portMin && port <= 65_535 ? { host, port } : undefined
}

/** The text of an address. */
export const formatHostPort = ({ host, port }: HostPort): string =>
  host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`

/** Whether a host means every address of its machine, however it is written; peers cannot dial that. */
export const isWildcard = (host: string): boolean => isIpThat(host, NetAddress.isUnspecified)

/** Whether a host reaches only the machine that asks. */
export const isLoopback = (host: string): boolean => host === "localhost" || isIpThat(host, NetAddress.isLoopback)

const isIpThat = (host: string, holds: (ip: NetAddress.IpAddress) => boolean): boolean =>
  Result.match(NetAddress.ipFromString(host), { onFailure: () => false, onSuccess: holds })
