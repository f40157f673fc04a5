import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"

import { gatewayAnswer, grpcMethod, grpcRequest } from "../../../../src/engines/etcd/core/etcdGrpc.ts"

const hex = (text: string) => Uint8Array.from(Buffer.from(text, "hex"))
const statusPath = "/v3/maintenance/status"

/** What etcd 3.4.23 answered, alone in its cluster. */
const recorded = {
  [statusPath]:
    "000000003d0a1a08aaf4e5f599f3ebe7d101108df2f48ec1f7a6d7bd01180120021206332e342e32331880a001208df2f48ec1f7a6d7bd0128043002380448808001",
  "/v3/cluster/member/list":
    "00000000600a1808aaf4e5f599f3ebe7d101108df2f48ec1f7a6d7bd0120021244088df2f48ec1f7a6d7bd01120764656661756c741a16687474703a2f2f3132372e302e302e313a32333830312216687474703a2f2f3132372e302e302e313a3233373931"
}

const read = (path: string, frame: Uint8Array) => gatewayAnswer(path, { code: 0, message: "", frame })

it("answers become what the JSON gateway gives", () => {
  const id = "13668033151171901709"
  const header = { cluster_id: "15118495548433857066", member_id: id }
  assert.deepStrictEqual(JSON.parse(read(statusPath, hex(recorded[statusPath])).body), {
    header: { ...header, revision: "1" },
    dbSize: "20480",
    dbSizeInUse: "16384",
    raftIndex: "4",
    errors: [],
    leader: id,
    version: "3.4.23",
    raftTerm: "2",
    raftAppliedIndex: "4"
  })
  const list = "/v3/cluster/member/list"
  assert.deepStrictEqual(JSON.parse(read(list, hex(recorded[list])).body), {
    header,
    members: [
      {
        ID: id,
        name: "default",
        peerURLs: ["http://127.0.0.1:23801"],
        clientURLs: ["http://127.0.0.1:23791"]
      }
    ]
  })
})

it("a failure keeps its code and its message", () => {
  const answer = gatewayAnswer(statusPath, { code: 9, message: "etcdserver: not leader", frame: hex("") })
  assert.deepStrictEqual(JSON.parse(answer.body), { code: 9, message: "etcdserver: not leader" })
})

it("requests are framed, with 64-bit ids, text and flags", () => {
  const transfer = grpcRequest("/v3/maintenance/transfer-leadership", '{"targetID":"13668033151171901709"}')
  assert.deepStrictEqual(transfer, hex("000000000b088df2f48ec1f7a6d7bd01"))
  const user = grpcRequest("/v3/auth/authenticate", '{"name":"root","password":"ü"}')
  assert.deepStrictEqual(user, hex("000000000a0a04726f6f741202c3bc"))
  assert.deepStrictEqual(grpcRequest("/v3/cluster/member/list", '{"linearizable":false}'), hex("0000000000"))
})

it("only four calls are known, none of which changes a cluster's members", () => {
  assert.isUndefined(grpcMethod("/v3/cluster/member/add"))
  assert.isUndefined(grpcMethod("/v3/kv/txn"))
  assert.strictEqual(grpcMethod(statusPath), "/etcdserverpb.Maintenance/Status")
})

it("bytes that are no message are an empty body, and never an exception", async () => {
  const whole = hex(recorded[statusPath])
  assert.strictEqual(read(statusPath, whole.subarray(0, 40)).body, "")
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      assert.strictEqual(read(statusPath, bytes).status, 200)
    })
  )
})
