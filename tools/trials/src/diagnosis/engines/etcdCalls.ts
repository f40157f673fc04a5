/** Requests to etcd's JSON gateway. */
import type { Server } from "../Server.ts"
import { askServer } from "./askServer.ts"

interface Status {
  readonly header: { readonly member_id: string; readonly revision: string }
  readonly leader: string
}

/** Posts to a path of the gateway. */
export const call = async <Reply>(server: Server, path: string, json: object = {}) =>
  JSON.parse(await askServer(server, `/v3/${path}`, json)) as Reply
/** The status of a member. */
export const statusOf = (server: Server) => call<Status>(server, "maintenance/status")
/** Writes a key. */
export const put = (via: Server, key: string, value: string) =>
  call(via, "kv/put", { key: btoa(key), value: btoa(value) })
/** Its peer URL, without TLS. */
export const peerUrl = ({ host, peerPort }: Server) => `http://${host}:${peerPort}`
