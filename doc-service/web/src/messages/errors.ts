// The message for each error code. The desktop app has the same ones in `session/error_message.rs`.

import type { ErrorCode, ProblemDetails } from '../generated/http'
import { tr } from './gettext'

/** An error from the service. A newer service may send a code that is not an `ErrorCode`. */
export interface Problem extends Pick<ProblemDetails, 'detail' | 'limit' | 'name'> {
  code: string
}

/** Returns the message for an error. */
export function errorMessage(problem: Problem): string {
  const code = problem.code as ErrorCode
  const limit = problem.limit ?? 0
  const name = problem.name ?? ''
  switch (code) {
    // Requests
    case 'not_found':
    case 'method':
    case 'upgrade_required':
    case 'no_asset':
      return tr('The server doesn’t support this action. The app may need to be updated.')
    case 'timeout':
      return tr('The request took too long. Check your connection and try again.')
    case 'too_large':
      return tr('This change is too large. Try making it in smaller steps.')
    case 'rate_limited':
      return tr('Too many requests. Wait a moment and try again.')

    // Tokens and permissions
    case 'no_token':
      return tr('Sign in, or open a link that was shared with you.')
    case 'invalid_token':
      return tr('This link isn’t valid. Make sure that you copied all of it.')
    case 'token_expired':
      return tr('This link or session has expired. Ask for a new link, or sign in again.')
    case 'link_revoked':
      return tr('This link was revoked. Ask for a new one.')
    case 'signed_out':
      return tr('You were signed out, or no longer have access.')
    case 'invitation_used':
      return tr('This invitation has expired or was already used. Ask for a new one.')
    case 'forbidden':
      return tr('You don’t have permission to do this.')
    case 'no_access':
      return tr('You don’t have access to this content, or it was deleted.')
    case 'read_only':
      return tr('You now have view-only access to this document.')
    case 'forbidden_origin':
      return tr('The server doesn’t accept requests at this address. Ask an administrator for the right one.')
    case 'folder_access':
      return tr('You don’t have permission to do this in that folder.')
    case 'move_changes_access':
      return tr('Moving “{name}” would change who has access. Ask its owner to move it.', { name })

    // Missing resources
    case 'no_document':
      return tr('This document doesn’t exist.')
    case 'not_in_trash':
      return tr('This document is no longer in the trash.')
    case 'no_version':
      return tr('This version is no longer available.')
    case 'no_image':
      return tr('This image or attachment is no longer available.')
    case 'no_range':
    case 'no_table':
      return tr('This range or table doesn’t exist.')
    case 'no_share_link':
      return tr('This link no longer exists.')
    case 'no_member':
      return tr('This person is no longer a member.')
    case 'no_access_request':
      return tr('This request was already answered.')
    case 'no_webhook':
      return tr('This webhook doesn’t exist.')
    case 'no_identity_provider':
    case 'not_configured':
    case 'no_history':
      return tr('This feature isn’t set up on this server. Ask an administrator to enable it.')

    // Documents and files
    case 'exists':
      return tr('A document with this name already exists.')
    case 'unsupported_file':
      return tr('Unsupported file type. Use xlsx, xls, ods, csv, tsv, md, txt, html, docx, or a zip of notes.')
    case 'unsupported_image':
      return tr('Unsupported image type. Use PNG, JPEG, GIF, or WebP.')
    case 'file_locked':
      return tr('This file is password-protected or too old. Save it as .docx or .xlsx without a password.')
    case 'file_damaged':
      return tr('This file is damaged and can’t be opened.')
    case 'file_too_complex':
      return tr('This file is too large or complex to open. Try splitting it into smaller files.')
    case 'not_a_sheet':
      return tr('This document isn’t a spreadsheet.')
    case 'sorted':
      return tr(
        'These changes can’t be reverted because later edits depend on rows or lines that were moved. Restore a version instead.',
      )
    case 'too_many_files':
      return tr('A document can have up to {limit} images and attachments.', { limit })
    case 'full':
      return tr('This document has reached its size limit.')
    case 'file_too_large':
      return tr('This file is too large. The limit is {size} MB.', { size: limit >> 20 })
    case 'image_too_large':
      return tr('This image is too large. Resize it and try again.')
    case 'over_budget':
    case 'insufficient_memory':
      return tr('This exceeds a storage or memory limit. Ask an administrator to raise it.')
    case 'damaged':
      return tr('This document is damaged. Ask an administrator to repair it.')

    // Concurrent writes
    case 'edit_conflict':
    case 'changed':
    case 'unknown_base':
      return tr('Someone else changed this document in the meantime. Try again.')
    case 'words_changed':
      return tr('The text has changed since this suggestion was made, so it can’t be accepted.')
    case 'suggestion_changed':
      return tr('Someone edited, accepted, or rejected this suggestion. Review it again.')
    case 'no_comment':
      return tr('This comment was deleted.')

    // Members and sharing
    case 'name_taken':
      return tr('Another member is already named {name}. Add a last name or an initial.', { name })
    case 'email_taken':
      return tr('{name} already uses this email address.', { name })
    case 'own_account':
      return tr('You can’t do this to your own account. Ask another administrator.')
    case 'invalid_owner':
      return tr('The new owner must be another member who is an editor or an administrator.')
    case 'ambiguous_folder':
      return tr('Several folders are named “{name}”. Choose one from the list.', { name })
    case 'folder_not_empty':
      return tr('Only an empty folder can be deleted. Move or delete everything in it first.')
    case 'too_many_folders':
      return tr('You can create up to {limit} folders.', { limit })
    case 'too_many_members':
      return tr('A team can have up to {limit} members.', { limit })
    case 'too_many_links':
      return tr('A document can have up to {limit} links. Revoke some first.', { limit })

    // Commands
    case 'no_sheet':
      return tr('This sheet no longer exists.')
    case 'no_cell':
      return tr('That cell doesn’t exist.')
    case 'gone':
      return tr('Someone deleted this cell while you were editing.')
    case 'moved':
      return tr('Someone moved rows or columns while you were editing. Check the formula’s references and enter it again.')
    case 'beyond':
      return tr('A sheet can have up to 1,048,576 rows and 16,384 columns.')
    case 'last':
      return tr('You can’t delete or hide the only visible sheet.')
    case 'name':
      return tr('The name is empty, too long, or already in use. Try a different name.')
    case 'merged':
      return tr('You can’t do this with merged cells. Unmerge them first.')
    case 'filtered':
      return tr('This range includes rows hidden by a filter. Show all rows first.')
    case 'copy_again':
      return tr('The formulas have moved or changed since you copied them. Copy them again.')
    case 'formula':
      return tr('Invalid formula.')
    case 'condition':
      return tr('Enter a valid value for this condition, such as a number.')
    case 'table':
      return tr('A table needs a header row and at least one data row, and can’t overlap another table.')
    case 'no_link':
      return tr('Links must start with https://, http://, mailto:, or #.')
    case 'uncalculated':
      return tr('Some of the data couldn’t be calculated (#LIMIT!).')
    case 'spilled_cells':
      return tr('A pivot table or array formula fills these cells. Change its settings or its source instead.')
    case 'no_number':
      return tr('Enter a number or date.')
    case 'not_listed':
      return tr('Choose a value from the list. Press Alt+↓ to open it.')
    case 'no_data':
      return tr('Select a range that contains data.')
    case 'no_chart':
    case 'chart_deleted':
      return tr('This chart was deleted.')
    case 'no_conflict':
      return tr('This conflict has already been resolved.')
    case 'no_match':
      return tr('The text wasn’t found.')
    case 'ambiguous_reference':
      return tr('This name could be a cell or a sheet. Add the sheet name, as in Sheet1!A1.')

    // Drawing a chart
    case 'deleted':
      return tr('The data for this chart was deleted. Select a new range.')
    case 'no_numbers':
      return tr('The data range contains no numbers.')
    case 'no_coordinates':
      return tr('A scatter chart needs numbers in the first column.')
    case 'negative':
      return tr('Pie charts can’t show negative values.')
    case 'too_many':
      return tr('Too much data to chart. Select a smaller range.')
    case 'too_many_series':
      return tr('A chart can show up to 30 series or slices.')
    case 'too_narrow':
      return tr('Too many bars to display. Enlarge the chart or switch to a line chart.')
    case 'range':
      return tr('These values can’t be plotted on the same axis.')

    // Temporary failures
    case 'cluster_unavailable':
      return tr('Server storage is temporarily unavailable. Try again in a moment.')
    case 'servers_down':
      return tr('Too many servers are down to save changes. Try again later.')
    case 'cluster_full':
      return tr('Server storage is full. Delete some documents, or contact an administrator.')
    case 'store_unavailable':
      return tr('Version history, trash, and images are temporarily unavailable. Try again later.')
    case 'search_unavailable':
      return tr('Search is temporarily unavailable. Try again in a moment.')
    case 'computing':
      return tr('Formulas are still being calculated. Try again in a moment.')
    case 'busy':
    case 'reloading':
    case 'in_progress':
      return tr('The server is busy. Try again in a moment.')
    case 'at_capacity':
      return tr('Too many documents or connections are open. Close some, or try again later.')
    case 'too_slow':
      return tr('The connection is too slow. Check your network and try again.')
    case 'unconfirmed':
      return tr('Couldn’t confirm that your change was saved. Check it before you try again.')
    case 'shutting_down':
    case 'unhealthy':
    case 'unavailable':
      return tr('The server is temporarily unavailable. Try again in a moment.')

    // These point to a mistake in the request itself, which only the detail can describe.
    case 'invalid':
    case 'unsupported_header':
    case 'not_acceptable':
    case 'conflict':
    case 'format':
    case 'refused':
    case 'no_root':
    case 'missing_edits':
    case 'key_reused':
    case 'no_color':
    case 'overflow':
    case 'no_header':
    case 'no_column':
    case 'no_record':
    case 'key':
    case 'id':
    case 'empty':
    case 'formula_column':
    case 'ambiguous':
    case 'no_place':
    case 'not_plain_text':
    case 'rich_text':
      return rejected(problem.detail)

    default:
      // Fails to compile if a code is missing above, so only codes from a newer service get here.
      code satisfies never
      return rejected(problem.detail)
  }
}

const rejected = (detail: string): string =>
  tr('The server rejected the request: {reason}.', { reason: detail.replace(/\.$/, '') })
