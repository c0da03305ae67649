// Stands for a program that links Oracle's libmysqlclient, whose functions take the place of
// libmariadb's. Prints why it cannot create a Broker.
#include <rowq/rowq.hpp>

#include <iostream>

extern "C" unsigned long mysql_get_client_version() { return 80'400; }

int main() try {
    const rowq::Broker broker{"mysql://nobody@127.0.0.1:1/none"};
} catch (const rowq::Error& error) {
    std::cout << error.what() << '\n';
}
