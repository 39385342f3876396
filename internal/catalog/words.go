package catalog

import "strings"

// These are the folded words for status and availability, in English and then in the other languages of the elements. A
// word that is missing here takes its product off sale, so the lists for products on sale matter most.
var (
	onSaleWords = wordSet(`active publish published enabled unlisted listed visible shown public live online new current ok approved
		forsale onsale sale selling catalog search catalogsearch both notvisibleindividually
		used refurbished likenew bestseller featured clearance
		aktiv veröffentlicht sichtbar neu
		actif publié publiée enligne envente nouveau neuf
		activo activa publicado publicada enventa alaventa nuevo
		attivo attiva pubblicato visibile invendita nuovo
		actief gepubliceerd zichtbaar tekoop nieuw
		aktywny aktywna opublikowany widoczny wsprzedaży nowy nowość
		ativo ativa visível àvenda novo
		有効 公開 公開中 販売中 表示 新商品`)

	withdrawnWords = wordSet(`draft archived inactive disabled private pending unpublished discontinued trash deleted hidden invisible offline
		staging retired withdrawn notforsale
		inaktiv entwurf archiviert
		inactif brouillon archivé
		inactivo borrador archivado oculto
		inattivo bozza archiviato nascosto
		inactief concept gearchiveerd verborgen
		nieaktywny szkic ukryty
		inativo rascunho arquivado
		無効 非公開 下書き 非表示 販売終了`)

	inStockWords = wordSet(`instock unlimited available availablenow limited limitedavailability limitedstock low lowstock lowinstock fewleft onlineonly
		preorder presale madetoorder
		auflager lagernd vorrätig lieferbar sofort sofortlieferbar verfügbar vorbestellung
		enstock disponible précommande
		enexistencia enexistencias hayexistencias preventa
		disponibile inmagazzino preordine
		opvoorraad voorradig leverbaar beschikbaar
		dostępny dostępna dostępne nastanie wmagazynie przedsprzedaż
		emestoque emstock disponível prévenda
		在庫あり 在庫有り 残りわずか 予約受付中`)

	// backorderWords say that a product is sold even without stock.
	backorderWords = wordSet(`backorder onbackorder backordered availableonbackorder availablefororder
		lieferrückstand surcommande bajopedido suordinazione nabestelling nazamówienie sobencomenda お取り寄せ`)

	soldOutWords = wordSet(`outofstock temporarilyoutofstock notinstock nostock soldout unavailable temporarilyunavailable notavailable
		discontinued deny
		ausverkauft nichtauflager nichtvorrätig nichtlieferbar nichtverfügbar
		épuisé rupturedestock enrupturedestock indisponible
		agotado sinstock sinexistencias nodisponible
		esaurito nondisponibile
		uitverkocht nietopvoorraad nietleverbaar
		niedostępny wyprzedany brak
		esgotado semestoque foradeestoque indisponível
		在庫切れ 在庫なし 売り切れ 品切れ 完売`)
)

func wordSet(list string) map[string]bool {
	set := make(map[string]bool)
	for word := range strings.FieldsSeq(list) {
		set[word] = true
	}
	return set
}

// availabilityWord returns the folded form of a word for availability, which may be a URL such as https://schema.org/InStock.
func availabilityWord(cell string) string {
	if _, name, found := strings.Cut(cell, "schema.org/"); found {
		return fold(name)
	}
	return fold(cell)
}

// availabilityOf parses a word for availability, such as "sold out".
func availabilityOf(cell string) (yes, ok bool) {
	word := availabilityWord(cell)
	yes = inStockWords[word] || backorderWords[word]
	return yes, yes || soldOutWords[word]
}
