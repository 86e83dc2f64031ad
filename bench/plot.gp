# SPDX-License-Identifier: Apache-2.0
# Draws docs/reference/bench.svg from the results of bench/peers.sh. bench/plot.sh runs it:
#   gnuplot -e "data='FILE'; title='MACHINE'; picture='docs/reference/bench.svg'" bench/plot.gp
# Columns of FILE: workload; operations per second of ringkeep, softhsm, etcd; CPU microseconds per
# operation of openssl, ringkeep (client, daemons and cores together), softhsm, etcd. "?" marks a
# missing value.
set terminal svg size 1100,440 font "sans,12" background "white"
set output picture
set bmargin 4
set style data histogram
set style histogram clustered gap 1
set style fill solid 0.9 noborder
set boxwidth 0.9
set logscale y
set grid ytics lc rgb "#dddddd"
set xtics nomirror
set datafile missing "?"
set key top right samplen 1
set multiplot layout 1,2 title title noenhanced font "sans,12"
set format y "%.0s%c"
set ylabel "operations a second"
set yrange [10:4e6]
plot data using 2:xtic(1) lc rgb "#2060a0" title "Ringkeep", \
     '' using 3 lc rgb "#d09030" title "SoftHSM, in process", \
     '' using 4 lc rgb "#60a060" title "etcd, puts"
set format y "%g"
set ylabel "processor microseconds an operation"
set yrange [0.1:3e6]
plot data using 5:xtic(1) lc rgb "#aaaaaa" title "openssl speed", \
     '' using 6 lc rgb "#2060a0" title "Ringkeep, all processes", \
     '' using 7 lc rgb "#d09030" title "SoftHSM", \
     '' using 8 lc rgb "#60a060" title "etcd"
unset multiplot
