"""The toolkit from which all HTML pages are built. It is independent of their content.

    texts --markup: tag, filled--> body --+--document: static_page--> base.css, the page's styles ------> one file
                                          +--document: chart_page---> also chart.css, scripts, data ----> one file

A page is a single file that loads nothing. The scripts of a chart page form one JavaScript module, the kit's first:

    numbers.js      searching in sorted arrays; numbers and durations as text
    elements.js     the page's data, elements, keys and buttons
    address.js      keeps the reader's settings in the page's address
    canvas.js       colours, the theme, shapes and clipped text
    chart.js        lanes over a time axis: the view, the axis, names, the overview, the tooltip. Start reading here.
    labels.js       places the chart's texts, so that no two overlap
    chart_input.js  pointer, wheel, pinch and keys
    operations.js   bars of operations, and their linearization points

This folder imports nothing else from this project.
"""
