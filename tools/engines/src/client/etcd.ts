import type { Ask } from "./Ask.ts"
import type { RaftClient } from "./EngineClient.ts"

/** A client of etcd's JSON gateway. The set is the keys below `w/`. */
export interface EtcdClient extends RaftClient {
  /** Posts to a path below `/v3/`. */
  readonly call: <Reply>(url: string, path: string, body?: object) => Promise<Reply>
  /** Returns the revision of the write. */
  readonly put: (url: string, key: string, value?: string) => Promise<number>
}

/** Member ids exceed what a JSON number holds, so etcd sends text. */
interface Member {
  readonly ID: string
  readonly name?: string
  readonly peerURLs: ReadonlyArray<string>
  readonly isLearner?: boolean
}

/** A client that sends its requests in this way. */
export const etcdClient = (ask: Ask): EtcdClient => {
  const call: EtcdClient["call"] = (url, path, body = {}) => ask(`${url}/v3/${path}`, body)
  const put: EtcdClient["put"] = async (url, key, value = "") => {
    const { header } = await call<{ header: { revision: string } }>(url, "kv/put", {
      key: btoa(key),
      value: btoa(value)
    })
    return Number(header.revision)
  }
  const status: RaftClient["status"] = async (url) => {
    type Status = { header: { member_id: string }; leader?: string; raftTerm: string }
    const { header, leader, raftTerm } = await call<Status>(url, "maintenance/status")
    return { id: header.member_id, leader: leader === "0" ? undefined : leader, term: Number(raftTerm) }
  }
  const read = async (url: string, serializable: boolean) => {
    const range = { key: btoa("w/"), range_end: btoa("w0"), keys_only: true, serializable }
    const { kvs = [] } = await call<{ kvs?: ReadonlyArray<{ key: string }> }>(url, "kv/range", range)
    return kvs.map(({ key }) => atob(key).slice(2))
  }
  return {
    call,
    put,
    status,
    leads: ({ url }) => status(url).then(({ id, leader }) => id === leader),
    members: async (url) =>
      (await call<{ members: ReadonlyArray<Member> }>(url, "cluster/member/list")).members.map(
        ({ ID, isLearner = false, name = ID, peerURLs }) => ({
          id: ID,
          name,
          peerAddress: peerURLs.join(),
          isVoter: !isLearner
        })
      ),
    transfer: (url, targetID) => call(url, "maintenance/transfer-leadership", { targetID }),
    write: (url, value) => put(url, `w/${value}`),
    read: (url) => read(url, false),
    readLocal: (url) => read(url, true)
  }
}
