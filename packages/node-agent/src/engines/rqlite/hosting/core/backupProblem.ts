/** Recognizes a whole backup of rqlite, which is a SQLite database. */

export const headerBytes = 100

const remedy = "give the whole SQLite file that GET /db/backup returns"

/** Why the file with this beginning and size cannot be restored. */
export const backupProblem = (header: Uint8Array, sizeBytes: number): string | undefined => {
  if (String.fromCodePoint(...header.subarray(0, 16)) !== "SQLite format 3\0")
    return `the file is not a backup of rqlite; ${remedy}, or give the path of an SQL dump to the command's --from`
  if (header.length < headerBytes) return `the backup is cut off; ${remedy}`
  const fields = new DataView(header.buffer, header.byteOffset, headerBytes)
  const pageBytes = fields.getUint16(16) === 1 ? 65_536 : fields.getUint16(16)
  const isWhole = sizeBytes % pageBytes === 0 && sizeBytes >= pageBytes * fields.getUint32(28)
  return isWhole ? undefined : `the backup is cut off; ${remedy}`
}
