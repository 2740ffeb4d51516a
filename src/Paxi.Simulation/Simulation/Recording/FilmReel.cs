using System.IO.Compression;
using System.Text;
using System.Text.Json;

namespace Paxi.TestKit.Simulation;

/// <summary>The text above a film, which is the animated replay of a run.</summary>
/// <param name="Title">The name of the run.</param>
/// <param name="Note">How to reproduce the run, or what it shows.</param>
/// <param name="Verdict">The result of the run.</param>
/// <param name="Hidden">Types of messages that are not shown at first.</param>
internal sealed record FilmHeading(string Title, string Note, string Verdict, IEnumerable<string> Hidden);

/// <summary>A bounded buffer of the steps of a film. It keeps the last ones, where a violation is.</summary>
internal sealed class FilmReel(int maxSteps = FilmReel.MaxSteps, int maxCharacters = FilmReel.MaxCharacters)
{
    public const int MaxSteps = 500_000;
    public const int MaxCharacters = 32_000_000;

    private const int MaxLeads = 4_096;

    private readonly Queue<FilmStep> _steps = new();

    /// <summary>
    /// The last dropped state change of each machine and of the links, which gives the film's initial state.
    /// </summary>
    private readonly Dictionary<int, FilmStep> _lasting = [];

    /// <summary>The dropped elections whose winners still lead where the film begins.</summary>
    private readonly Dictionary<(int Lane, string Log), FilmStep> _leads = [];
    private long _count;
    private long _characters;

    public IReadOnlyList<string> Lanes { get; set; } = [];

    /// <summary>The step that the page jumps to, if the violation was detected after it happened.</summary>
    public long? Culprit { get; set; }

    /// <summary>The log and the slot or instance of the violation, if it has one. The page opens there.</summary>
    public (string Log, string Slot)? ViolatedSlot { get; set; }

    public IEnumerable<FilmStep> Steps => _steps;

    public void Add(FilmStep step, long ticks)
    {
        (step.Ticks, step.Number) = (ticks, _count++);
        step.Characters = step.Name.Length + step.Text.Length + step.Log.Length + (step.Subject?.Characters ?? 0);
        _characters += step.Characters;
        _steps.Enqueue(step);
        while (_steps.Count > maxSteps || _characters > maxCharacters)
        {
            var dropped = _steps.Dequeue();
            _characters -= dropped.Characters;
            KeepWhatLasts(dropped);
        }
    }

    /// <summary>
    /// Encodes the steps as columnar JSON, compressed with gzip and in base64, so that user data cannot become markup.
    /// </summary>
    public string Encode(FilmHeading heading)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Optimal, leaveOpen: true))
        using (var json = new Utf8JsonWriter(gzip))
        {
            Write(json, heading);
        }

        return Convert.ToBase64String(packed.GetBuffer(), 0, (int)packed.Length);
    }

    private void KeepWhatLasts(FilmStep step)
    {
        if (step.Kind is StepKind.Up or StepKind.Down or StepKind.Pause or StepKind.Cut)
        {
            _lasting[step.Lane] = step;
        }

        var where = (step.Lane, step.Log);
        if (step.Kind is StepKind.Down or StepKind.Epoch)
        {
            _leads.Keys.Where(lead => lead.Lane == step.Lane).ToList().ForEach(lead => _leads.Remove(lead));
        }
        else if (step.Ballot.Length > 0 && _leads.TryGetValue(where, out var lead) && lead.Ballot != step.Ballot)
        {
            _leads.Remove(where);
        }

        if (step.Kind == StepKind.Lead && _leads.Count < MaxLeads)
        {
            _leads.TryAdd(where, step);
        }
    }

    private void Write(Utf8JsonWriter json, FilmHeading heading)
    {
        var dropped = _count - _steps.Count;
        FilmStep[] steps =
        [
            .. _lasting.Values.Concat(_leads.Values).OrderBy(static step => step.Number),
            .. _steps.Where(step => step.Kind is not (StepKind.Arrive or StepKind.Lose) || step.Sent >= dropped),
        ];
        var numbers = Array.ConvertAll(steps, static step => step.Number);
        var texts = new Table();
        var lists = new Table();
        json.WriteStartObject();
        json.WriteString("title", Bytes(heading.Title));
        json.WriteString("note", Bytes(heading.Note));
        json.WriteString("verdict", Bytes(heading.Verdict));
        json.WriteNumber("dropped", dropped);
        json.WriteNumber("culprit", Culprit is { } culprit ? Math.Max(-1, Array.BinarySearch(numbers, culprit)) : -1);
        var (log, slot) = ViolatedSlot ?? ("", "");
        json.WriteString("violatedSlot", slot);
        json.WriteString("violatedKey", Bytes(steps.Any(step => step.Subject?.Keys.Contains(log) == true) ? log : ""));
        WriteTexts(json, "hidden", heading.Hidden);
        WriteTexts(json, "lanes", Lanes);
        Column("kind", (step, _) => (int)step.Kind);
        Column("lane", (step, _) => step.Lane);
        Column("to", (step, _) => step.To);
        Column("ticks", (step, index) => step.Ticks - (index == 0 ? 0 : steps[index - 1].Ticks));
        Column("sent", (step, index) =>
            step.Kind is StepKind.Arrive or StepKind.Lose ? index - Array.BinarySearch(numbers, step.Sent) : 0);
        Column("periodic", (step, _) => step.IsPeriodic ? 1 : 0);
        Column("name", (step, _) => texts.IndexOf(step.Name));
        Column("text", (step, _) => texts.IndexOf(step.Text));
        Column("log", (step, _) => texts.IndexOf(step.Log));
        Column("ballot", (step, _) => texts.IndexOf(step.Ballot));
        Column("subject", (step, _) => texts.IndexOf(step.Subject?.Text ?? ""));
        Column("keys", (step, _) => List(step.Subject?.Keys ?? []));
        Column("slots", (step, _) => List(step.Slot.Length > 0 ? [step.Slot] : step.Subject?.Slots ?? []));
        WriteTexts(json, "lists", lists.Items);
        WriteTexts(json, "texts", texts.Items);
        json.WriteEndObject();

        int List(List<string> items) =>
            items.Count == 0 ? 0 : lists.IndexOf(string.Join(',', items.Select(texts.IndexOf)));

        void Column(string name, Func<FilmStep, int, long> value)
        {
            json.WriteStartArray(name);
            for (var index = 0; index < steps.Length; index++)
            {
                json.WriteNumberValue(value(steps[index], index));
            }

            json.WriteEndArray();
            json.Flush();
        }
    }

    private static void WriteTexts(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts)
        {
            json.WriteStringValue(Bytes(text));
        }

        json.WriteEndArray();
    }

    /// <summary>A text that was cut may end in half a surrogate pair, which the encoding replaces.</summary>
    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>Assigns each distinct string an index. The empty string has index 0.</summary>
    private sealed class Table
    {
        private readonly OrderedDictionary<string, int> _indexes = new(StringComparer.Ordinal) { [""] = 0 };

        public IEnumerable<string> Items => _indexes.Keys;

        public int IndexOf(string text)
        {
            _indexes.TryAdd(text, _indexes.Count);
            return _indexes[text];
        }
    }
}
