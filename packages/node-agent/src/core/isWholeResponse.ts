/**
 * Whether an HTTP response has all the bytes that it announces. The peer port of etcd may wait for seconds before it
 * hangs up.
 */
export const isWholeResponse = (response: string): boolean => {
  const end = response.indexOf("\r\n\r\n")
  const length = /^content-length: *(\d+)/im.exec(response.slice(0, Math.max(0, end)))?.[1]
  return length !== undefined && new TextEncoder().encode(response.slice(end + 4)).length >= Number(length)
}
