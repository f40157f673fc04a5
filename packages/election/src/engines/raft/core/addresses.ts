/** What an address says about who can reach it. */

/** Whether the address leads every caller to its own host. */
export const isLocalOnly = (address: string): boolean =>
  /^(\w+:\/\/)?(localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1?\]):\d+$/.test(address)

/** Whether host:port lies on the machine of the caller. */
export const isLoopback = (address: string): boolean => isLocalOnly(address) || address.startsWith("127.")

/** The origin with the scheme and port of the sample, on the host of a peer address. */
export const atPeerHost = (sample: string, peerAddress: string): string | undefined => {
  const url = URL.parse(sample)
  return URL.parse(`${url?.protocol}//${peerAddress.replace(/:\d+$/, "")}:${url?.port}`)?.origin
}
