using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>The kind of a step. <c>web/film/film.ts</c> must list the same kinds in the same order.</summary>
internal enum StepKind
{
    Send,
    Arrive,
    Lose,
    Promise,
    Lead,
    Vote,
    Decide,
    Execute,
    Restore,
    Epoch,
    Answer,
    Up,
    Down,
    Pause,
    Cut,
    Fault,
    Command,
    Violation,
}

/// <summary>The description of a message or batch, with the keys and slots that it concerns.</summary>
internal sealed class Subject
{
    private const int MaxOfEach = 16;

    public string Text { get; set; } = "";

    /// <summary>Null for a message.</summary>
    public BatchView? Batch { get; init; }

    /// <summary>The batches in a message.</summary>
    public List<Subject> Carried { get; } = [];

    public List<string> Keys { get; } = [];

    public List<string> Slots { get; } = [];

    public int Characters => Text.Length + Keys.Sum(static key => key.Length) + Slots.Sum(static slot => slot.Length);

    public void AddKey(string key) => Add(Keys, key);

    public void AddSlot(string slot) => Add(Slots, slot);

    private static void Add(List<string> list, string item)
    {
        if (list.Count < MaxOfEach && !list.Contains(item))
        {
            list.Add(item);
        }
    }
}

/// <summary>One event in a film, which is the animated replay of a run.</summary>
/// <param name="kind">The kind of the event.</param>
/// <param name="lane">A replica's index, the next index for all clients, or -1 for a global event.</param>
internal sealed class FilmStep(StepKind kind, int lane = -1)
{
    public StepKind Kind { get; } = kind;

    public int Lane { get; } = lane;

    /// <summary>Virtual time.</summary>
    public long Ticks { get; set; }

    /// <summary>Its place among all steps of the run, from 0.</summary>
    public long Number { get; set; }

    /// <summary>The size that counts toward the film's limit.</summary>
    public int Characters { get; set; }

    /// <summary>The lane that a message is for.</summary>
    public int To { get; init; }

    /// <summary>Whether this step sends a periodic message, which the page hides by default.</summary>
    public bool IsPeriodic { get; set; }

    /// <summary>The client that receives an answer.</summary>
    public long Client { get; init; }

    /// <summary>The <see cref="Number"/> of the step in which a message that arrives or is lost was sent.</summary>
    public long Sent { get; init; }

    /// <summary>The type name of a message, or a short label for any other step.</summary>
    public string Name { get; init; } = "";

    public string Text { get; init; } = "";

    public string Log { get; init; } = "";

    public string Ballot { get; init; } = "";

    /// <summary>The slot, instance or version that a replica's step is about.</summary>
    public string Slot { get; init; } = "";

    /// <summary>
    /// The subject of a batch may become known after the step, because a vote carries only the batch's digest.
    /// </summary>
    public Subject? Subject { get; init; }
}
