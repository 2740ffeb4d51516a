using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Transcripts;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Finds the keys and slots that a message of any protocol concerns, for the replay of a run. It reflects over the
/// fields: batches, object keys, instances, and numbers named <c>Slot</c>. A message without a key inherits those of
/// the earlier message with the same slot, instance or <c>Round</c>.
/// </summary>
internal sealed class Subjects
{
    private const int MaxTextLength = 400;
    private const int MaxFieldDepth = 6;
    private const int MaxItems = 64;
    private const int MaxTableSize = 1 << 16;

    private readonly Dictionary<Type, PropertyInfo[]> _fields = [];
    private readonly Dictionary<UInt128, Subject> _batches = [];
    private readonly Dictionary<(ulong Session, long Sequence), Subject> _commands = [];
    private readonly Dictionary<(int From, int To, string Exchange), Subject> _exchanges = [];

    public static string Shorten(string text, int max = MaxTextLength) =>
        text.Length <= max ? text : $"{TextCut.Head(text, max)}…";

    /// <summary>Returns a batch's subject. Its text is empty until the batch's content has been seen.</summary>
    public Subject Of(BatchView view)
    {
        if (!_batches.TryGetValue(view.Digest, out var subject))
        {
            Remember(_batches, view.Digest, subject = new Subject { Batch = view });
        }

        return subject;
    }

    /// <summary>Fills in what a batch is about, unless that is known.</summary>
    public Subject Learn(Subject subject, Batch batch)
    {
        if (subject.Text.Length == 0)
        {
            subject.Text = "a batch";
            Leniently(() => subject.Text = Shorten(MessageText.Describe(batch)));
            Leniently(() => AddKeys(subject, batch));
        }

        return subject;
    }

    public Subject Of(object message, int from, int to)
    {
        var subject = new Subject { Text = message.GetType().Name };
        var exchange = new StringBuilder();
        var hasFields = MessageText.HasFields(message.GetType());
        Leniently(() => subject.Text = Shorten(hasFields ? MessageText.Describe(message) : $"{message}"));
        Leniently(() => Walk(message, subject, exchange, 0));
        if (exchange.Length == 0)
        {
            return subject;
        }

        // Slot numbers are global. Round numbers belong to a pair of replicas and to the message's namespace.
        var isRound = exchange.ToString().Contains("Round", StringComparison.Ordinal);
        var name = exchange.Append(isRound ? message.GetType().Namespace : "").ToString();
        (from, to) = isRound ? (from, to) : (-1, -1);
        if (subject.Keys.Count > 0)
        {
            Remember(_exchanges, (from, to, name), subject);
        }
        else if ((_exchanges.GetValueOrDefault((to, from, name)) ?? _exchanges.GetValueOrDefault((from, to, name)))
            is { } earlier)
        {
            earlier.Keys.ForEach(subject.AddKey);
            earlier.Slots.ForEach(subject.AddSlot);
        }

        return subject;
    }

    private void Walk(object? value, Subject subject, StringBuilder exchange, int depth)
    {
        switch (value)
        {
            case null or string or ReplicaId or Ballot or ReadOnlyMemory<byte> or byte[]:
                break;
            case Batch batch:
                subject.Carried.Add(Learn(Of(BatchView.Of(batch)), batch));
                subject.Carried[^1].Keys.ForEach(subject.AddKey);
                break;
            case ObjectKey key when key.Length > 0:
                subject.AddKey(key.ToString());
                break;
            case Instance instance:
                subject.AddSlot(instance.ToString());
                exchange.Append(instance).Append(' ');
                break;
            case ClientReplies replies:
                AddKeys(subject, replies);
                break;
            case IEnumerable list when depth < MaxFieldDepth:
                foreach (var item in list.Cast<object?>().Take(MaxItems))
                {
                    Walk(item, subject, new StringBuilder(), depth + 1);
                }

                break;
            case var record when depth < MaxFieldDepth:
                WalkFields(record, subject, exchange, depth);
                break;
        }
    }

    private void WalkFields(object record, Subject subject, StringBuilder exchange, int depth)
    {
        foreach (var (index, field) in FieldsOf(record.GetType()).Index())
        {
            // Decided names the message's slot only as the first field. Elsewhere it is a piggybacked commit index.
            var (name, value) = (field.Name == "Decided" && index == 0 ? "Slot" : field.Name, field.GetValue(record));
            if (name is "Slot" or "Round" or "Group" && value is long or int or byte)
            {
                var number = Convert.ToString(value, CultureInfo.InvariantCulture)!;
                exchange.Append(name).Append(number);
                if (name == "Slot" && number != "0")
                {
                    subject.AddSlot(number);
                }
            }
            else
            {
                Walk(value, subject, exchange, depth + 1);
            }
        }
    }

    private void AddKeys(Subject subject, Batch batch)
    {
        var reader = new BatchReader(batch);
        while (reader.NextBlock())
        {
            while (reader.NextCommand())
            {
                if (reader.Session == Batch.OwnSession || reader.Body.IsEmpty)
                {
                    continue;
                }

                var command = new Subject();
                var parts = new KeyValueReader(reader.Body.Span);
                while (parts.Next())
                {
                    command.AddKey(Encoding.UTF8.GetString(parts.Key));
                }

                Remember(_commands, (reader.Session, reader.Sequence), command);
                command.Keys.ForEach(subject.AddKey);
            }
        }
    }

    private void AddKeys(Subject subject, ClientReplies replies)
    {
        var reader = new ResultReader(replies);
        while (reader.Next())
        {
            _commands.GetValueOrDefault((replies.Session, reader.Sequence))?.Keys.ForEach(subject.AddKey);
        }
    }

    private PropertyInfo[] FieldsOf(Type type)
    {
        if (!_fields.TryGetValue(type, out var fields))
        {
            _fields[type] = fields = type.IsEnum || type.Assembly == typeof(object).Assembly
                ? []
                : [.. type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
                    .Where(static field => field is { CanRead: true, CanWrite: true, Name: not "From" })
                    .Where(static field => field.GetIndexParameters().Length == 0)
                    .OrderBy(static field => field.MetadataToken)];
        }

        return fields;
    }

    private static void Remember<TKey>(Dictionary<TKey, Subject> table, TKey key, Subject subject) where TKey : notnull
    {
        if (table.Count >= MaxTableSize)
        {
            table.Clear();
        }

        table[key] = subject;
    }

    /// <summary>
    /// Ignores exceptions. A custom message that cannot be decoded is shown with less detail, and must not fail the
    /// run.
    /// </summary>
    private static void Leniently(Action read)
    {
        try
        {
            read();
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
        }
    }
}
