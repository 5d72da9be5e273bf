import sidebar from '../sidebar.json'

// Links in the Markdown use GitHub's anchors, which TestLinks checks.
const slugify = (heading) => heading.toLowerCase().replace(/[^a-z0-9 _-]/g, '').replaceAll(' ', '-')

export default {
  title: 'quorate',
  description: 'Highly available Kubernetes control planes on your own machines',
  base: process.env.SITE_BASE || '/',
  outDir: '../../bin/site',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  markdown: { anchor: { slugify }, attrs: { disable: true }, linkify: false },
  vite: { build: { chunkSizeWarningLimit: 2000 } }, // the search index, which loads on demand
  themeConfig: {
    sidebar,
    nav: [
      { text: 'In an outage', link: '/disaster-recovery' },
      { text: 'Commands', link: '/cli/quorate' },
    ],
    outline: [2, 3],
    search: { provider: 'local', options: { miniSearch: { searchOptions: { combineWith: 'AND' } } } },
  },
}
