/* The keys in the last row. The approved screens leave them out, so a changed key changes only this file. */
#include "unit/hivetop/fixture.h"

TEST(the_main_screen_has_as_many_keys_as_fit)
{
    calm_model(scene, 3, 1);
    assert_shows_at(scene, 40, 10, "\n? help  Enter details    K kill  P pause\n");
    assert_shows(scene, "\n? help  Enter details  l messages  t tasks  b keys    K kill  P pause  R restart\n");
}
