/** Where a new member listens, derived from the operator's input and the group's current members. */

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

/**
 * Ports default to the old member's. A dead member may not tell its ports; the port that all others have then stands
 * in. Returns the flags that are missing if the others differ.
 */
export const replacementAddress = (
  given: GivenAddress,
  old: Addresses,
  others: ReadonlyArray<Addresses>
): Addresses | { readonly missing: ReadonlyArray<string> } => {
  const usualPort = (kind: keyof Addresses) => {
    const ports = [...new Set(others.flatMap((member) => portIn(member[kind]) ?? []))]
    return portIn(old[kind]) ?? (ports.length === 1 ? ports[0] : undefined)
  }
  const { clientPort = usualPort("clientAddress"), host, peerPort = usualPort("peerAddress") } = given
  const missing = [
    ...(peerPort === undefined ? ["--peer-port"] : []),
    ...(clientPort === undefined ? ["--client-port"] : [])
  ]
  return missing.length > 0
    ? { missing }
    : { peerAddress: `${host}:${peerPort}`, clientAddress: `${host}:${clientPort}` }
}

const portIn = (address: string): string | undefined => /:(\d+)$/.exec(address)?.[1]
