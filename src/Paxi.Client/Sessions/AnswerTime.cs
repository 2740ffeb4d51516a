namespace Paxi.Actors.Clients;

/// <summary>
/// How long answers take, so that nothing is sent again while its answer is on its way: over a long link, with values
/// of a megabyte, or when the replicas are busy, and least wanted then. Estimated as TCP does (RFC 6298): the smoothed
/// mean and four times the mean deviation.
/// </summary>
/// <param name="max">The longest time that it gives, in ticks: a replica that is gone must be noticed.</param>
internal sealed class AnswerTime(long max)
{
    private long _mean;
    private long _deviation;

    /// <summary>After this time an answer is late, in ticks; 0 while none has come.</summary>
    public long Late => Math.Min(_mean + (4 * _deviation), max);

    /// <summary>As if no answer had come yet.</summary>
    public void Forget() => (_mean, _deviation) = (0, 0);

    /// <summary>
    /// An answer came. Of several copies nobody knows which it belongs to (Karn and Partridge, 1987), so it counts from
    /// the first one: a time that is too long goes again with the next answers, but one that is too short would never
    /// be told from silence.
    /// </summary>
    public void Add(long ticks)
    {
        if (_mean == 0)
        {
            (_mean, _deviation) = (ticks, ticks / 2);
            return;
        }

        _deviation += (Math.Abs(ticks - _mean) - _deviation) / 4;
        _mean += (ticks - _mean) / 8;
    }
}
