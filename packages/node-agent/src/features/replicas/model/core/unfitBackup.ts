/** Decides whether a backup may replace a group's data. A new group can begin with any backup. */

export interface BackupOrigin {
  readonly group: string
  readonly id: string
}

const remedy = "coterie group create NAME --from FILE loads it into a new group"

export const emptyRefusal: string = `the backup is empty, so a restore would only delete the group's data; choose another one; ${remedy}`

/** `isOwn` says whether the group has had this id. A name proves nothing, because a later tenant may have got it. */
export const whyForeign = (
  origin: BackupOrigin | undefined,
  group: string,
  isOwn: (id: string) => boolean
): string | undefined => {
  if (origin === undefined || (origin.group === group && isOwn(origin.id))) return undefined
  return origin.group === group
    ? `this is a backup of an earlier group of this name, or of another platform's (id ${origin.id}); ${remedy}`
    : `this is a backup of group ${origin.group}, not of ${group}; ${remedy}`
}
