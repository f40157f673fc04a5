/** Counts the keys in a database of etcd, because the machine that has the file may lack `etcdutl`. */
import { open } from "node:fs/promises"

import { BinaryReader } from "@bufbuild/protobuf/wire"

import { readBolt } from "./boltFile.ts"

/** A revision is one byte longer if it deletes its key. */
const revisionBytes = 17

/** Deleted keys and earlier revisions don't count. Rejects if the database is damaged. */
export const countKeys = async (path: string): Promise<number> => {
  const file = await open(path)
  try {
    const keys = new Set<string>()
    const { walkBucket } = await readBolt(file)
    await walkBucket("key", (revision, record) =>
      revision.length > revisionBytes ? keys.delete(keyOf(record)) : keys.add(keyOf(record))
    )
    // A restore raises the revision by writing a record without a key.
    keys.delete("")
    return keys.size
  } finally {
    await file.close()
  }
}

/** The key is the first field of a Protobuf message. */
const keyOf = (record: Buffer): string => {
  const reader = new BinaryReader(record)
  return record.length > 0 && reader.tag()[0] === 1 ? Buffer.from(reader.bytes()).toString("latin1") : ""
}
