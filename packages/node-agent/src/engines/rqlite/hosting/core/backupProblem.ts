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

/** Why a backup is damaged, by what `PRAGMA quick_check` has said. A connection that only reads misjudges full-text indexes. */
export const damageProblem = (verdict: string): string | undefined =>
  /malformed|not a database|\*\*\* in database/.test(verdict) && !/fts\d/i.test(verdict)
    ? "the backup is damaged, as it fails PRAGMA quick_check; give another one, or repair it with sqlite3's .recover"
    : undefined

/** Only "ok" is a pass. SQLite checks the pages first, so they are sound if its first finding is about a full-text index. */
export const checkWarnings = ({
  body,
  status
}: {
  readonly body: string
  readonly status: number
}): ReadonlyArray<string> => {
  const finding = /"values":\[\["(.*?)"\]/.exec(body)?.[1]
  if (finding !== undefined)
    return /^ok$|fts\d/i.test(finding) ? [] : [`warning: PRAGMA quick_check reports: ${finding}`]
  const why = /"error":"(.*?)"[,}]/.exec(body)?.[1] ?? `HTTP status ${status}`
  return [`warning: rqlite could not check the backup (${why}), so it may be damaged; check the group's data`]
}
