/* A list with a lock, and an event that wakes the loop. */
#include "hive/mailbox.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>

#include "hive/memory.h"

struct hive_mailbox {
    uv_async_t event;
    /* Guards the list, and `is_posted` of each mail. */
    pthread_mutex_t lock;
    TAILQ_HEAD(, hive_mail) waiting;
    unsigned count;
};

static struct hive_mail *take_first(struct hive_mailbox *mailbox)
{
    pthread_mutex_lock(&mailbox->lock);
    struct hive_mail *mail = TAILQ_FIRST(&mailbox->waiting);
    if (mail) {
        TAILQ_REMOVE(&mailbox->waiting, mail, link);
        mailbox->count--;
        mail->is_posted = false;
    }
    pthread_mutex_unlock(&mailbox->lock);
    return mail;
}

/* Mail that is posted during the delivery waits for the next turn of the loop, so that the loop's other work
 * gets its share. */
static void deliver(uv_async_t *event)
{
    struct hive_mailbox *mailbox = event->data;
    pthread_mutex_lock(&mailbox->lock);
    unsigned count = mailbox->count;
    pthread_mutex_unlock(&mailbox->lock);
    struct hive_mail *mail;
    while (count-- > 0 && (mail = take_first(mailbox)))
        mail->deliver(mail->context);
}

struct hive_mailbox *hive_mailbox_open(uv_loop_t *loop)
{
    struct hive_mailbox *mailbox = hive_calloc(1, sizeof *mailbox);
    pthread_mutex_init(&mailbox->lock, NULL);
    TAILQ_INIT(&mailbox->waiting);
    if (uv_async_init(loop, &mailbox->event, deliver))
        abort(); /* only for lack of descriptors, before the loop has any others */
    mailbox->event.data = mailbox;
    return mailbox;
}

void hive_mailbox_post(struct hive_mailbox *mailbox, struct hive_mail *mail)
{
    pthread_mutex_lock(&mailbox->lock);
    bool is_new = !mail->is_posted;
    if (is_new) {
        TAILQ_INSERT_TAIL(&mailbox->waiting, mail, link);
        mailbox->count++;
        mail->is_posted = true;
        /* With the lock held: the mailbox may be closed as soon as the mail is delivered. */
        uv_async_send(&mailbox->event);
    }
    pthread_mutex_unlock(&mailbox->lock);
}

void hive_mailbox_withdraw(struct hive_mailbox *mailbox, struct hive_mail *mail)
{
    pthread_mutex_lock(&mailbox->lock);
    if (mail->is_posted) {
        TAILQ_REMOVE(&mailbox->waiting, mail, link);
        mailbox->count--;
        mail->is_posted = false;
    }
    pthread_mutex_unlock(&mailbox->lock);
}

static void free_mailbox(uv_handle_t *event)
{
    struct hive_mailbox *mailbox = event->data;
    pthread_mutex_destroy(&mailbox->lock);
    free(mailbox);
}

void hive_mailbox_close(struct hive_mailbox *mailbox)
{
    struct hive_mail *mail;
    while ((mail = take_first(mailbox)))
        mail->deliver(mail->context);
    uv_close((uv_handle_t *)&mailbox->event, free_mailbox);
}
