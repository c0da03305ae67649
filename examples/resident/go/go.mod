module example.org/resident

go 1.19
