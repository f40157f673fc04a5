/** Where a new member listens, from what the operator said and what the group has. */

interface Addresses {
  readonly peerAddress: string
  readonly clientAddress: string
}

/** What the operator said about the new node, and the host that stands in for `host`. */
export interface GivenAddress {
  readonly host: string
  readonly peerPort?: number | undefined
  readonly clientPort?: number | undefined
}

/** Ports default to those of the first member that tells them: list the old one first. */
export const replacementAddress = (
  { clientPort, host, peerPort }: GivenAddress,
  members: ReadonlyArray<Addresses>
): Addresses => {
  const portIn = (kind: keyof Addresses) =>
    members.map((member) => /:(\d+)$/.exec(member[kind])?.[1]).find((port) => port !== undefined)
  return {
    peerAddress: `${host}:${peerPort ?? portIn("peerAddress")}`,
    clientAddress: `${host}:${clientPort ?? portIn("clientAddress")}`
  }
}

/** The host of `host:port` or of a URL, IPv6 in brackets; undefined for none and for "all addresses". */
export const hostIn = (address = ""): string | undefined => {
  const host = /^(?:\w+:\/\/)?(\[[^\]]+\]|[^:/]+)/.exec(address)?.[1]
  return host === "0.0.0.0" || host === "[::]" ? undefined : host
}
