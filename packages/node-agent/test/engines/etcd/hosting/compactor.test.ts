import { assert, it } from "vitest"

import { logFlags } from "../../../../src/engines/etcd/hosting/compactor.ts"

const quota = [`--quota-backend-bytes=${40 * 2 ** 20}`]

it("bounds the entries that etcd keeps in memory, on the releases that have the flag", () => {
  assert.include(logFlags(quota, "3.7.4"), "--snapshot-catchup-entries=500")
  for (const version of ["3.5.21", undefined])
    assert.deepStrictEqual(logFlags(quota, version), ["--snapshot-count=500", "--max-wals=2"])
})

it("leaves etcd's defaults to a group without a quota", () => {
  assert.isEmpty([[], ["--quota-backend-bytes=-1"]].flatMap((flags) => logFlags(flags, "3.7.4")))
})
