import { assert, it } from "vitest"

import { isLogFillingMemory, logFlags } from "../../../../src/engines/etcd/hosting/compactor.ts"

const quota = [`--quota-backend-bytes=${40 * 2 ** 20}`]

it("bounds the entries that etcd keeps in memory, on the releases that have the flag", () => {
  for (const version of ["3.6.0", "3.7.4"]) assert.include(logFlags(quota, version), "--snapshot-catchup-entries=500")
  for (const version of ["3.5.21", undefined])
    assert.deepStrictEqual(logFlags(quota, version), ["--snapshot-count=500", "--max-wals=2"])
})

const fills = (version, heap) =>
  isLogFillingMemory(`etcd_server_version{server_version="${version}"} 1\ngo_memstats_heap_inuse_bytes ${heap}\n`, 4e7)

it("sees the log fill the memory of a release that lacks that flag", () => {
  assert.deepStrictEqual(
    [fills("3.5.21", "1.3e+09"), fills("3.5.21", "9e+08"), fills("3.6.4", "1.3e+09")],
    [true, false, false]
  )
})

it("leaves etcd's defaults to a group without a quota", () => {
  assert.isEmpty([[], ["--quota-backend-bytes=-1"]].flatMap((flags) => logFlags(flags, "3.7.4")))
})
