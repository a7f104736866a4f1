// Messages about links between documents, attachments and templates.

import { tr } from './gettext'

export const linking = {
  backlinks: tr('Backlinks'),
  noBacklinks: tr('No documents link to this one.'),
  missing: (name: string) => tr('“{name}” doesn’t exist, or you don’t have access to it.', { name }),
  fileTooLarge: tr('This file is too large. The limit is 10 MB.'),
  pastedWithoutFiles: tr('Pasted without images and attachments.'),
  fromTemplate: tr('New from template'),
  template: tr('Template'),
  templateHint: tr('To add a template, move a document to a folder named “Templates”.'),
  create: tr('Create'),
}
